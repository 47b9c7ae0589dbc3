// SPDX-License-Identifier: Apache-2.0
package dev.stele.testsupport;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Assumptions;

/** Finds the other programs that tests run. */
public final class Programs {
  private Programs() {}

  public static Optional<Path> find(String program) {
    return Stream.of(System.getenv().getOrDefault("PATH", "").split(File.pathSeparator, -1))
        .map(directory -> Path.of(directory, program))
        .filter(Files::isExecutable)
        .findFirst();
  }

  /** Where {@code jepsen/etcd/install} puts the programs that Debian 12 lacks. */
  public static Path installed() {
    return Path.of(
        System.getenv()
            .getOrDefault("STELE_PROGRAMS", System.getenv("HOME") + "/.cache/stele/etcd-programs"));
  }

  /**
   * A program of etcd 3.5, for tests that Debian 12's 3.4 cannot serve. Skips the test without it.
   */
  public static Path ofEtcd35(String program) {
    Path path = installed().resolve("etcd").resolve(program);
    Assumptions.assumeTrue(
        Files.isExecutable(path), "needs etcd 3.5: run jepsen/etcd/install etcdutl");
    return path;
  }

  /**
   * The launcher of the release of {@code commit}, or else of the latest one. The first call on a
   * machine builds it from the repository's history. For tests in top-level modules.
   */
  public static Path release(String... commit) {
    ProcessBuilder builder = new ProcessBuilder("../.ci/build-release");
    builder.command().addAll(List.of(commit));
    try {
      // It prints too little to fill a pipe.
      Process build = builder.start();
      if (build.onExit().completeOnTimeout(build, 10, TimeUnit.MINUTES).join().isAlive()) {
        build.descendants().forEach(ProcessHandle::destroyForcibly);
        build.destroyForcibly();
        throw new IllegalStateException(builder.command() + " did not finish in 10 minutes");
      }
      if (build.exitValue() != 0) {
        throw new IllegalStateException(new String(build.getErrorStream().readAllBytes(), UTF_8));
      }
      return Path.of(new String(build.getInputStream().readAllBytes(), UTF_8).strip());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Skips the test if the program is missing. */
  public static Path require(String program, String debianPackage) {
    return find(program)
        .orElseGet(
            () -> Assumptions.abort(program + " is not on the PATH: apt install " + debianPackage));
  }
}
