// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** A Maven project outside this tree. Downloads what the local Maven repository lacks. */
final class ExternalProject {
  static final Path ROOT = Path.of("../..");
  static final String VERSION = System.getProperty("stele.version");
  static final String QUICK_JVM = "-XX:TieredStopAtLevel=1";
  private static final Map<String, String> MODULES =
      Map.of(
          "stele-parent", ".",
          "stele-bom", "store-client/bom",
          "stele-snapshot", "snapshot",
          "stele-tls", "tls",
          "stele-client", "store-client",
          "stele-embedded", "store-server/embedded",
          "stele-testing", "store-server/testing",
          "stele-spring-boot-starter", "store-client/spring-boot-starter");

  /** The Maven repository that .ci/release has written, to test it instead of the packaged jars. */
  private static final String RELEASE = System.getProperty("release.repository", "");

  private final Path repository;
  private final Path project;

  ExternalProject(Path repository, Path project) {
    this.repository = repository;
    this.project = project;
  }

  /** Installs the packaged jars in a test's repository, so that none stays in the user's. */
  static void install(Path repository) throws IOException {
    if (!RELEASE.isEmpty()) {
      return;
    }
    for (Map.Entry<String, String> module : MODULES.entrySet()) {
      String name = module.getKey() + "-" + VERSION;
      Path from = ROOT.resolve(module.getValue());
      Path to =
          Files.createDirectories(
              repository.resolve("dev/stele/" + module.getKey() + "/" + VERSION));
      Files.copy(from.resolve("pom.xml"), to.resolve(name + ".pom"));
      if (!Files.readString(from.resolve("pom.xml")).contains("<packaging>pom<")) {
        Files.copy(from.resolve("target/" + name + ".jar"), to.resolve(name + ".jar"));
      }
    }
  }

  void copy(Path source, Map<String, String> versions) throws IOException {
    try (Stream<Path> files = Files.walk(source)) {
      for (Path file :
          files
              .filter(Files::isRegularFile)
              .filter(it -> !it.startsWith(source.resolve("target")))
              .toList()) {
        String text = Files.readString(file);
        for (Map.Entry<String, String> version : versions.entrySet()) {
          text = text.replace(version.getKey() + "_VERSION", version.getValue());
        }
        Path copy = project.resolve(source.relativize(file));
        Files.createDirectories(copy.getParent());
        Files.writeString(copy, text);
      }
    }
  }

  String build(String... options) throws IOException, InterruptedException {
    String own =
        "<id>own</id><releases><checksumPolicy>ignore</checksumPolicy></releases><url>"
            + Path.of(System.getProperty("local.repository")).toUri()
            + "</url>";
    String release =
        RELEASE.isEmpty()
            ? ""
            : "<repository><id>release</id><url>"
                + Path.of(RELEASE).toUri()
                + "</url></repository>";
    // As global settings, so that the user's mirrors and proxies still apply.
    Files.writeString(
        project.resolve("settings.xml"),
        """
        <settings><profiles><profile>
          <id>own</id>
          <activation><activeByDefault>true</activeByDefault></activation>
          <repositories>%2$s<repository>%1$s</repository></repositories>
          <pluginRepositories><pluginRepository>%1$s</pluginRepository></pluginRepositories>
        </profile></profiles></settings>
        """
            .formatted(own, release));
    List<String> command =
        new ArrayList<>(List.of("mvn", "-B", "-ntp", "-gs", "settings.xml", "package"));
    command.addAll(List.of("-Dmaven.repo.local=" + repository, "-DargLine=" + QUICK_JVM));
    command.addAll(List.of(options));
    Process maven = start(command.toArray(String[]::new));
    try {
      assertThat(maven.waitFor(15, TimeUnit.MINUTES)).isTrue();
      assertThat(maven.exitValue()).as(output()).isZero();
      return output();
    } finally {
      maven.descendants().forEach(ProcessHandle::destroyForcibly);
      maven.destroyForcibly();
    }
  }

  Process start(String... command) throws IOException {
    ProcessBuilder process =
        new ProcessBuilder(command)
            .directory(project.toFile())
            .redirectErrorStream(true)
            .redirectOutput(project.resolve("output").toFile());
    process.environment().merge("MAVEN_OPTS", QUICK_JVM, (theirs, ours) -> theirs + " " + ours);
    process.environment().put("MANAGEMENT_ENDPOINT_HEALTH_SHOWDETAILS", "always");
    return process.start();
  }

  String output() throws IOException {
    return new String(Files.readAllBytes(project.resolve("output")), StandardCharsets.UTF_8);
  }
}
