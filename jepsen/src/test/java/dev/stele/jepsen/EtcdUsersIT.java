// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.abort;

import dev.stele.server.testing.FreePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Kubernetes, Patroni and etcd's clients run unchanged on three real nodes. */
@Tag("integration")
@EnabledOnOs(OS.LINUX)
final class EtcdUsersIT {
  private static final int NOT_INSTALLED = 77;

  @TempDir Path directory;

  @ParameterizedTest
  @ValueSource(strings = {"clients", "kubernetes-quick"})
  void theyWork(String scenario) throws IOException, InterruptedException {
    Path log = directory.resolve("run.log");
    ProcessBuilder builder =
        new ProcessBuilder("etcd/run", scenario, Integer.toString(FreePorts.findRow(100)))
            .redirectErrorStream(true)
            .redirectOutput(log.toFile());
    builder.environment().put("STELE_NO_BUILD", "1");
    Process run = builder.start();
    try {
      assertThat(run.waitFor(25, TimeUnit.MINUTES)).as("finished: %s", read(log)).isTrue();
    } finally {
      // The scripts stop what they started when they get SIGTERM.
      run.descendants().forEach(ProcessHandle::destroy);
      run.destroy();
    }
    String output = read(log);
    System.out.println(output);
    if (run.exitValue() == NOT_INSTALLED) {
      abort(output.strip() + "; see jepsen/etcd/install");
    }
    assertThat(run.exitValue()).as(output).isZero();
  }

  @Tag("long")
  @ParameterizedTest
  @ValueSource(
      strings = {
        "kubernetes-large",
        "kubernetes-tls",
        "kubernetes-kills",
        "kubernetes-lost-disk",
        "kubernetes-migrate",
        "kubernetes-storage"
      })
  void kubernetesWorksInHarderScenarios(String scenario) throws IOException, InterruptedException {
    theyWork(scenario);
  }

  @Tag("long")
  @ParameterizedTest
  @ValueSource(
      strings = {"kubeadm", "round-trip", "patroni", "patroni-tls", "patroni-relay", "tenants"})
  void etcdUsersWorkInHarderScenarios(String scenario) throws IOException, InterruptedException {
    theyWork(scenario);
  }

  @Tag("long")
  @ParameterizedTest
  @MethodSource("operations")
  void etcdsProceduresEndInTheSameStateAsOnEtcd(String script)
      throws IOException, InterruptedException {
    theyWork("operations/" + script);
  }

  static List<String> operations() throws IOException {
    try (Stream<Path> scripts = Files.list(Path.of("etcd/operations"))) {
      return scripts.map(script -> script.getFileName().toString()).sorted().toList();
    }
  }

  private static String read(Path log) throws IOException {
    return new String(Files.readAllBytes(log), UTF_8);
  }
}
