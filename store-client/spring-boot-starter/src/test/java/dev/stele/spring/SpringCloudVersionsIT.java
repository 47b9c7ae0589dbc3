// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import static dev.stele.spring.CloudApplications.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.server.testing.FreePorts;
import dev.stele.server.testing.LocalCluster;
import dev.stele.testsupport.Seeds;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Builds applications outside this tree that import their configuration from servers. */
@Tag("long")
final class SpringCloudVersionsIT {
  private static final Duration TIMEOUT = Duration.ofMinutes(5);

  @TempDir private static Path repository;

  private final int port = FreePorts.find();
  private ExternalProject project;
  private Path disk;
  private LocalCluster cluster;
  private StoreClient store;
  private @Nullable Process application;

  @BeforeAll
  static void install() throws IOException {
    ExternalProject.install(repository);
  }

  @BeforeEach
  void startCluster(@TempDir Path directory) throws IOException, InterruptedException {
    project = new ExternalProject(repository, directory);
    disk = Files.createDirectory(directory.resolve("disk"));
    cluster = LocalCluster.start(1);
    store = CloudApplications.client(cluster);
  }

  @AfterEach
  void stop() throws InterruptedException {
    if (application != null) {
      application.destroyForcibly().waitFor();
    }
    store.close();
    cluster.close();
  }

  @ParameterizedTest
  @CsvSource({
    "spring-boot.version, spring-cloud.version",
    "older-spring-boot.version, older-spring-cloud.version"
  })
  void anApplicationRefreshesItsConfigurationAndIsDiscovered(String boot, String cloud)
      throws Exception {
    project.copy(
        Path.of("src/test/cloud-application"),
        Map.of(
            "BOOT",
            System.getProperty(boot),
            "CLOUD",
            System.getProperty(cloud),
            "STELE",
            ExternalProject.VERSION));
    project.build();
    compareWithFiles();
    put("greeter", "greeting: hello\naudience: nobody");
    put("greeter-prod", "audience: world");
    start("--stele.request-timeout=60s");
    expect("discovered", "hello world");
    put("greeter", "greeting: welcome");
    expect("discovered", "welcome world");
    // The readiness group checks the free space in this directory.
    Files.delete(disk);
    expect("actuator/health/stele", "its status is DOWN");
    eventually(() -> assertThat(get("discovered")).doesNotContain("welcome"));
    Files.createDirectory(disk);
    expect("discovered", "welcome world");
    put("greeter", "greeting: [");
    expect("actuator/health/stele", "config/greeter is malformed");
    assertThat(get("discovered")).isEqualTo("welcome world");

    cluster.stop(0);
    assertThat(get("discovered")).isEqualTo("welcome world");
    terminate();
    // With this TTL, only a deregistration removes the endpoint.
    start("--stele.cloud.discovery.ttl=1h");
    expect("discovered", "welcome world");

    cluster.restart(0);
    put("greeter", "greeting: goodbye");
    expect("actuator/health/stele", "\"registered\":true");
    expect("discovered", "goodbye world");
    assertThat(store.services().resolve("greeter").join()).containsOnlyKeys("127.0.0.1:" + port);
    terminate();
    assertThat(store.services().resolve("greeter").join()).isEmpty();
  }

  @Test
  void theImportWorksWithoutSpringCloud() throws Exception {
    project.copy(
        Path.of("src/test/application"),
        Map.of(
            "BOOT",
            System.getProperty("spring-boot.version"),
            "PROTOBUF",
            "3.25.5",
            "GRPC",
            "1.76.0",
            "STELE",
            ExternalProject.VERSION));
    project.build("-Dmaven.test.skip");
    compareWithFiles();
    String actuator =
        "management.endpoints.web.exposure.include: env\nmanagement.endpoint.env.show-values: always\n";
    put("plain", actuator + "color: yellow");
    start(
        "--spring.config.import=stele:plain",
        "--stele.request-timeout=60s",
        "--spring.main.web-application-type=servlet");
    expect("actuator/env/color", "yellow");
    put("plain", actuator + "color: green");
    expect("actuator/env/color", "green");
  }

  /** Runs {@link ConfigComparison} with the application's libraries. */
  private void compareWithFiles() throws Exception {
    application =
        project.start(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            ExternalProject.QUICK_JVM,
            "-cp",
            "target/application-1.jar",
            "-Dloader.path=" + Path.of("target/test-classes").toAbsolutePath(),
            "-Dloader.main=" + ConfigComparison.class.getName(),
            "org.springframework.boot.loader.launch.PropertiesLauncher",
            cluster.endpoints().get(0),
            "documents",
            String.valueOf(Seeds.ofRun()),
            "40");
    assertThat(application.waitFor(15, TimeUnit.MINUTES)).isTrue();
    String output = project.output();
    assertThat(application.exitValue())
        .as("%s", output.substring(Math.max(0, output.length() - 20_000)))
        .isZero();
  }

  private void put(String name, String yaml) {
    store.facts().put(Keys.config(name), ConfigDocument.text("application/yaml", yaml)).join();
  }

  private void start(String... options) throws IOException {
    Stream<String> command =
        Stream.of(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            ExternalProject.QUICK_JVM,
            "-jar",
            "target/application-1.jar",
            "--stele.endpoints=" + String.join(",", cluster.endpoints()),
            "--server.address=127.0.0.1",
            "--server.port=" + port);
    application = project.start(Stream.concat(command, Stream.of(options)).toArray(String[]::new));
  }

  private void terminate() throws InterruptedException {
    application.destroy();
    assertThat(application.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isTrue();
  }

  private void expect(String path, String text) {
    await()
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(500))
        .failFast(() -> {
          assertThat(application.isAlive()).as(project.output()).isTrue();
        })
        .untilAsserted(() -> assertThat(get(path)).as(project.output()).contains(text));
  }

  private String get(String path) {
    try (InputStream body =
        URI.create("http://127.0.0.1:" + port + "/" + path).toURL().openStream()) {
      return new String(body.readAllBytes(), StandardCharsets.UTF_8);
    } catch (IOException e) {
      return e.toString();
    }
  }
}
