// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import static dev.stele.spring.ExternalProject.VERSION;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Builds src/test/frameworks, without any BOM, with the oldest and the newest supported frameworks.
 * Declaring Stele before or after them must change none of their versions.
 */
@Tag("long")
final class FrameworkVersionsIT {
  private static final Pattern ARTIFACT = Pattern.compile("[\\w.]+:[\\w.-]+:jar:[\\w.-]+");
  private static final List<String> CLIENT = stele("client", "embedded", "testing");
  private static final List<String> STARTER = stele("client", "spring-boot-starter", "testing");

  @TempDir private static Path repository;

  @TempDir(cleanup = CleanupMode.ON_SUCCESS)
  private Path directory;

  @BeforeAll
  static void install() throws IOException {
    ExternalProject.install(repository);
  }

  @Test
  void theOldestLibrariesKeepTheirVersions() throws Exception {
    keepTheirVersions(
        "plain",
        CLIENT,
        List.of(
            "org.junit.jupiter:junit-jupiter:" + version("older-junit"),
            "org.slf4j:slf4j-simple:" + version("older-slf4j"),
            "io.micrometer:micrometer-registry-prometheus:" + version("older-micrometer"),
            "com.fasterxml.jackson.core:jackson-databind:" + version("older-jackson")));
  }

  @Test
  void theNewestLibrariesKeepTheirVersions() throws Exception {
    keepTheirVersions(
        "plain",
        CLIENT,
        List.of(
            "org.junit.jupiter:junit-jupiter:" + version("junit-6"),
            "ch.qos.logback:logback-classic:" + version("logback"),
            "io.micrometer:micrometer-registry-prometheus:" + version("micrometer"),
            "tools.jackson.core:jackson-databind:" + version("jackson")));
  }

  @ParameterizedTest
  @ValueSource(strings = {"older-spring-boot", "spring-boot-4"})
  void springBootKeepsItsVersions(String boot) throws Exception {
    keepTheirVersions(
        "spring",
        STARTER,
        Stream.of("web", "test")
            .map(it -> "org.springframework.boot:spring-boot-starter-" + it + ":" + version(boot))
            .toList());
  }

  @Test
  void anApplicationWithoutFrameworksGetsThemFromStele() throws Exception {
    test("bare", stele("client", "testing"), List.of());
    test("spring", stele("spring-boot-starter", "testing"), List.of());
  }

  @Test
  void theStarterRunsBesideALibraryThatBringsAnOldSlf4j() throws Exception {
    List<String> library = List.of("org.slf4j:jcl-over-slf4j:" + version("older-slf4j"));
    assertThat(test("spring", stele("spring-boot-starter", "testing"), library))
        .contains("org.slf4j:slf4j-api:jar:" + version("slf4j"));
  }

  private void keepTheirVersions(String tests, List<String> stele, List<String> own)
      throws Exception {
    List<String> withoutStele =
        build(tests, own, "-Dmaven.test.skip").stream()
            // Stele's annotations are no framework.
            .filter(artifact -> !artifact.startsWith("org.jspecify:"))
            // The starter supplies the SLF4J 2 that every Boot needs.
            .filter(artifact -> !(stele.equals(STARTER) && artifact.contains(":slf4j-api:")))
            .toList();
    assertThat(withoutStele).hasSizeGreaterThan(own.size());
    assertThat(test(tests, stele, own)).as("Stele first").containsAll(withoutStele);
    assertThat(test(tests, own, stele)).as("Stele last").containsAll(withoutStele);
  }

  private List<String> test(String tests, List<String> first, List<String> last) throws Exception {
    return build(tests, Stream.concat(first.stream(), last.stream()).toList(), "-DfailIfNoTests");
  }

  /** Returns the resolved artifacts, with their versions. */
  private List<String> build(String tests, List<String> dependencies, String option)
      throws Exception {
    Path home = Files.createTempDirectory(directory, tests);
    ExternalProject project = new ExternalProject(repository, home);
    project.copy(
        Path.of("src/test/frameworks"),
        Map.of(
            "DEPENDENCIES",
                dependencies.stream().map(FrameworkVersionsIT::xml).collect(Collectors.joining()),
            "COMPILER", version("maven-compiler-plugin"),
            "SUREFIRE", version("maven-surefire-plugin"),
            "LISTER", version("maven-dependency-plugin")));
    project.build("-Dtests=" + tests, option);
    return ARTIFACT
        .matcher(Files.readString(home.resolve("resolved")))
        .results()
        .map(MatchResult::group)
        .toList();
  }

  private static String xml(String coordinates) {
    return "<dependency><groupId>%s</groupId><artifactId>%s</artifactId><version>%s</version></dependency>"
        .formatted((Object[]) coordinates.split(":", -1));
  }

  private static List<String> stele(String... artifacts) {
    return Stream.of(artifacts).map(name -> "dev.stele:stele-" + name + ":" + VERSION).toList();
  }

  /** The value of a property NAME.version of the root POM. */
  private static String version(String name) {
    try {
      return Pattern.compile("<" + name + "\\.version>(.+)</")
          .matcher(Files.readString(ExternalProject.ROOT.resolve("pom.xml")))
          .results()
          .findFirst()
          .orElseThrow()
          .group(1);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
