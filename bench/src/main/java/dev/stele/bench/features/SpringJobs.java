// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.features;

import dev.stele.client.Keys;
import dev.stele.client.kind.ConfigDocument;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The Spring Boot starter. The starter needs the shaded client, so its jobs run in another JVM: the
 * starter's test class {@code TimedApplication}.
 */
final class SpringJobs implements AutoCloseable {
  private static final String MODULE = "store-client/spring-boot-starter";
  private static final String CLASS_PATH = "target/test.cp";

  private final Stage stage;
  private @Nullable Process application;

  SpringJobs(Stage stage) {
    this.stage = stage;
  }

  /** Builds the starter with its tests, and records their class path. */
  static void build(Path launcher, Path log) throws IOException, InterruptedException {
    Process maven =
        new ProcessBuilder(
                "mvn",
                "-B",
                "-DskipTests",
                "-pl",
                MODULE,
                "-am",
                "package",
                "dependency:build-classpath",
                "-Dmdep.outputFile=" + CLASS_PATH)
            .directory(launcher.resolveSibling("").toFile())
            .redirectErrorStream(true)
            .redirectOutput(log.toFile())
            .start();
    try {
      if (maven.waitFor() != 0) {
        throw new IOException("cannot build the Spring Boot starter: see " + log);
      }
    } finally {
      maven.destroy();
    }
    Files.delete(log);
  }

  List<Job> jobs() {
    return List.of(
        new Job(
            "config import of properties",
            200,
            t -> {
              String properties =
                  t.names().stream()
                      .map(name -> "p" + name + ": 0\n")
                      .collect(Collectors.joining());
              t.store
                  .facts()
                  .put(Keys.config(t.id), ConfigDocument.text("application/yaml", properties))
                  .join();
              start(t).gets(1, 1).took(run(t, "import"));
            }),
        // Spring Cloud rebinds its beans after a change in any source.
        new Job(
            "config refreshes",
            10,
            t -> puts(t, t.n, 1).needs(t.n + " rebind", run(t, "rebind")).took(run(t, "refresh"))),
        new Job(
            "discovery loads",
            50,
            t -> {
              LeaseJobs.register(t);
              start(t).list(t.n).list(t.n).took(run(t, "discover"));
            }),
        new Job("discovery follows", 50, t -> puts(t, t.n, 16).took(run(t, "follow"))),
        new Job("lock registry", 10, t -> puts(t, 2 * t.n, 1).took(run(t, "registry"))),
        new Job("ShedLock", 10, t -> puts(t, 2 * t.n, 1).took(run(t, "shedlock"))));
  }

  private Trial start(Trial t) throws IOException {
    return t.needs("a start", run(t, "start"));
  }

  private Trial puts(Trial t, int count, int atOnce) throws IOException {
    return t.needs(count + " put by " + atOnce, run("puts " + t.id + " " + count + " " + atOnce));
  }

  private long run(Trial t, String job) throws IOException {
    return run(job + " " + t.id + " " + t.n + " 16");
  }

  private long run(String line) throws IOException {
    Path log = stage.directory.resolve("spring.log");
    if (application == null || !application.isAlive()) {
      Path module = stage.launcher.resolveSibling(MODULE);
      String classPath =
          String.join(
              File.pathSeparator,
              "target/test-classes",
              "target/classes",
              Files.readString(module.resolve(CLASS_PATH)).strip());
      application =
          new ProcessBuilder(
                  Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                  "-cp",
                  classPath,
                  "dev.stele.spring.TimedApplication",
                  stage.endpoints)
              .directory(module.toFile())
              .redirectError(log.toFile())
              .start();
    }
    application.outputWriter(StandardCharsets.UTF_8).append(line + "\n").flush();
    String nanos = application.inputReader(StandardCharsets.UTF_8).readLine();
    if (nanos == null) {
      throw new IOException("the Spring application has failed: see " + log);
    }
    return Long.parseLong(nanos);
  }

  @Override
  public void close() {
    if (application != null) {
      application.destroyForcibly();
    }
  }
}
