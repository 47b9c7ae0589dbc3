// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.testing.FreePorts;
import dev.stele.spring.config.SteleConfigAutoConfiguration;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationContextInitializer;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.core.env.MapPropertySource;
import org.springframework.test.context.ActiveProfiles;
import org.springframework.test.context.ContextConfiguration;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestContextManager;
import org.springframework.test.context.TestPropertySource;

/** Spring tests of an embedding application that do not mention Stele. */
@Tag("integration")
final class TestIsolationIT {
  /** Stands for the application's own configuration file. */
  private static final Map<String, Object> FILE = new HashMap<>();

  @TempDir private Path data;

  private final int port = FreePorts.findRow(3);
  private final List<TestContext> cached = new ArrayList<>();

  @Configuration(proxyBeanMethods = false)
  @ImportAutoConfiguration({SteleAutoConfiguration.class, SteleEmbeddedAutoConfiguration.class})
  static class Application
      implements ApplicationContextInitializer<ConfigurableApplicationContext> {
    @Override
    public void initialize(ConfigurableApplicationContext context) {
      context.getEnvironment().getPropertySources().addLast(new MapPropertySource("file", FILE));
    }
  }

  @SpringBootTest(classes = Application.class)
  @ContextConfiguration(initializers = Application.class)
  static class Plain {}

  @TestPropertySource(properties = "another=context")
  static class Other extends Plain {}

  @TestPropertySource(properties = "stele.embedded.data-dir=${own-dir}")
  static class OwnDirectory extends Plain {}

  @TestPropertySource(
      properties = "stele.embedded.nodes=n0=127.0.0.1:${port}/localhost:${raft-port}")
  static class OwnNodes extends Plain {}

  /** Reads real files, from the directory that the system property names. */
  @TestPropertySource(properties = "spring.config.location=file:${isolation.files}/")
  static class WithFiles extends Plain {}

  @ActiveProfiles("test")
  static class WithProfile extends WithFiles {}

  @TestPropertySource(properties = "another=context")
  static class OtherWithProfile extends WithProfile {}

  @ContextConfiguration(classes = Importing.class)
  static class WithImport extends WithFiles {}

  @Configuration(proxyBeanMethods = false)
  @Import(Application.class)
  @ImportAutoConfiguration(SteleConfigAutoConfiguration.class)
  static class Importing {}

  @ContextConfiguration(classes = OwnClient.class)
  static class WithOwnClient extends Plain {}

  @Configuration(proxyBeanMethods = false)
  static class OwnClient {
    private final String endpoints;

    OwnClient(@Value("${stele.endpoints}") String endpoints) {
      this.endpoints = endpoints;
    }

    @Bean
    StoreClient client() {
      return StoreClient.connect(endpoints);
    }
  }

  @BeforeEach
  void configure() {
    FILE.clear();
    FILE.put("stele.request-timeout", "60s");
    FILE.put("stele.embedded.data-dir", data.toString());
    FILE.put("stele.embedded.nodes", "n0=127.0.0.1:" + port + "/127.0.0.1:" + (port + 1));
    FILE.put("stele.endpoints", "127.0.0.1:" + port);
  }

  @AfterEach
  void closeContexts() {
    cached.forEach(test -> test.markApplicationContextDirty(null));
  }

  @AfterEach
  void forgetFiles() {
    System.clearProperty("isolation.files");
  }

  private void write(String name, String... lines) throws Exception {
    Path file = data.resolve(name);
    Files.createDirectories(file.getParent());
    Files.write(file, List.of(lines));
    System.setProperty("isolation.files", file.getParent().toString());
  }

  private static String greet(ApplicationContext context, String greeting) throws Exception {
    String before = context.getEnvironment().getProperty("greeting", "none");
    ConfigDocument document = ConfigDocument.text("application/yaml", "greeting: " + greeting);
    context
        .getBean(StoreClient.class)
        .facts()
        .put(Keys.config("orders"), document)
        .get(60, TimeUnit.SECONDS);
    await()
        .atMost(Duration.ofSeconds(60))
        .until(() -> greeting.equals(context.getEnvironment().getProperty("greeting")));
    return before;
  }

  @Test
  void aTestNeitherReadsNorWritesTheApplicationsCaches() throws Exception {
    Path cache = data.resolve("cache");
    write(
        "main/application.properties",
        "spring.config.import=stele:orders",
        "stele.config.deferred=true",
        "stele.config.cache-file=" + cache,
        "stele.cloud.discovery.cache-dir=real",
        "stele.embedded.data-dir=" + data.resolve("real"),
        "stele.embedded.settings.raft.min-free-space=0B",
        "stele.embedded.settings.storage.reserve=0B");
    SpringApplication real = new SpringApplication(Importing.class);
    real.setWebApplicationType(WebApplicationType.NONE);
    real.addInitializers(new Application());
    try (var context = real.run("--spring.config.location=file:${isolation.files}/")) {
      greet(context, "real");
      await()
          .atMost(Duration.ofSeconds(60))
          .until(() -> Files.exists(cache) && !Files.readString(cache).contains("orders=-"));
    }
    String cachedByApplication = Files.readString(cache);

    ApplicationContext test = load(WithImport.class);
    assertThat(greet(test, "test")).isEqualTo("none");
    assertThat(test.getEnvironment().getProperty("stele.cloud.discovery.cache-dir")).isEmpty();
    closeContexts();
    assertThat(cache).hasContent(cachedByApplication);
  }

  @Test
  void theTestsResourcesApplyUntilTwoContextsCollide() throws Exception {
    write(
        "test-classes/application.properties",
        "stele.embedded.data-dir=" + data.resolve("own"),
        "stele.embedded.nodes=n0=127.0.0.1:" + port + "/127.0.0.1:" + (port + 1),
        "stele.endpoints=localhost:" + port);
    ApplicationContext first = load(WithProfile.class);
    assertThat(config(first).node().dataDir()).isEqualTo(data.resolve("own"));
    assertThat(config(first).api().listen().port()).isEqualTo(port);
    assertHasItsOwnStore(first);
    assertHasItsOwnStore(load(OtherWithProfile.class));
  }

  @ParameterizedTest
  @ValueSource(strings = {"config/application.properties", "config/application-test.properties"})
  void neitherAnOverrideNorAProfileCountsAsTheTests(String file) throws Exception {
    write(
        "test-classes/application.properties",
        "stele.embedded.data-dir=" + data.resolve("own"),
        "stele.embedded.nodes=n0=127.0.0.1:" + port + "/127.0.0.1:" + (port + 1),
        "stele.endpoints=127.0.0.1:" + port,
        "stele.config.cache-file=" + data.resolve("own-cache"));
    String peer = "127.0.0.1:" + (port + 2);
    write(
        file,
        "stele.embedded.data-dir=" + data.resolve("real"),
        "stele.embedded.nodes=n0=127.0.0.1:"
            + port
            + "/127.0.0.1:"
            + (port + 1)
            + ",n1="
            + peer
            + "/"
            + peer,
        "stele.endpoints=" + peer,
        "stele.config.cache-file=" + data.resolve("real-cache"));
    System.setProperty("isolation.files", data + "/test-classes/,file:" + data + "/config");

    ApplicationContext context = load(WithProfile.class);
    assertThat(data.resolve("real")).doesNotExist();
    assertThat(config(context).cluster().nodes()).hasSizeLessThan(2);
    assertThat(context.getEnvironment().getProperty("stele.config.cache-file")).isEmpty();
    assertHasItsOwnStore(context);
  }

  @Test
  void aProfilesLocalNodeKeepsItsPortButNotItsDirectory() throws Exception {
    write(
        "main/application-test.properties",
        "stele.embedded.data-dir=" + data.resolve("real"),
        "stele.embedded.nodes=n0=127.0.0.1:" + (port + 1) + "/127.0.0.1:" + port,
        "stele.embedded.settings.http.listen=127.0.0.1:0");
    assertThat(config(load(WithProfile.class)).api().listen().port()).isEqualTo(port + 1);
    assertThat(data.resolve("real")).doesNotExist();
  }

  @Test
  void theNodesPortOnAnotherHostIsAnotherServer() throws Exception {
    write("test-classes/application.properties", "stele.endpoints=127.0.0.2:" + port);
    assertThat(load(WithProfile.class).getEnvironment().getProperty("stele.endpoints"))
        .isEqualTo("127.0.0.2:" + port);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "embedded.secret-file=prod/missing",
        "embedded.tls.ca=prod/missing",
        "embedded.node-id=${POD_NAME}",
        "embedded.settings.cluster.kinds-file=prod/missing"
      })
  void aDeploymentsSettingsDoNotFailATest(String setting) {
    FILE.remove("stele.embedded.nodes");
    FILE.put("stele.embedded.settings.api.listen", "127.0.0.1:" + port);
    FILE.put("stele.embedded.settings.raft.listen", "127.0.0.1:" + (port + 1));
    FILE.put("stele.embedded.settings.http.listen", "127.0.0.1:" + (port + 2));
    FILE.put("stele.embedded.settings.trace.endpoint", "http://127.0.0.1:" + (port + 2));
    FILE.put("stele." + setting.split("=", 2)[0], setting.split("=", 2)[1]);
    assertThat(config(load(Plain.class)).toString()).doesNotContain("http://127.0.0.1");
  }

  @Test
  void theEndpointsPropertyNamesTheTestsNode() throws Exception {
    FILE.put("stele.embedded.settings.cluster.join", "true");
    ApplicationContext context = load(WithOwnClient.class);
    assertThat(context.getBean(OwnClient.class).endpoints)
        .isEqualTo(config(context).address().api());
    assertHasItsOwnStore(context);
  }

  @Test
  void aFailedImportRecommendsTheAnnotation() throws Exception {
    write(
        "main/application.properties",
        "spring.config.import=stele:orders",
        "stele.request-timeout=100ms",
        "stele.endpoints=127.0.0.1:" + port);
    assertThatThrownBy(() -> load(WithFiles.class)).hasStackTraceContaining("@AutoConfigureStele");
  }

  private ApplicationContext load(Class<?> test) {
    TestContext context = new TestContextManager(test).getTestContext();
    cached.add(context);
    return context.getApplicationContext();
  }

  private static StoreConfig config(ApplicationContext context) {
    return context.getBean(SteleNode.class).server().config();
  }

  private static void assertHasItsOwnStore(ApplicationContext context) throws Exception {
    var facts = context.getBean(StoreClient.class).facts();
    assertThat(facts.get(Keys.desired("web")).get(60, TimeUnit.SECONDS).fact()).isEmpty();
    facts.put(Keys.desired("web"), DesiredState.replicas(3)).get(60, TimeUnit.SECONDS);
  }

  @Test
  void cachedContextsShareNeitherPortsNorData() throws Exception {
    ApplicationContext first = load(Plain.class);
    assertHasItsOwnStore(first);
    assertHasItsOwnStore(load(Other.class));
    assertThat(config(first).api().listen().port()).isEqualTo(port);
    assertThat(data).isEmptyDirectory();

    Path temporary = config(first).node().dataDir();
    closeContexts();
    assertThat(temporary).doesNotExist();
  }

  @Test
  void aContextNeverCallsTheApplicationsCluster() throws Exception {
    try (ServerSocket real = new ServerSocket(port, 50, InetAddress.getLoopbackAddress())) {
      FILE.put(
          "stele.embedded.nodes", "a=127.0.0.1:" + port + "/prod-a:7401,b=prod-b:7400/prod-b:7401");
      FILE.put("stele.embedded.node-id", "${POD_NAME}");
      FILE.put("stele.embedded.settings.cluster.join", "true");
      FILE.put("stele.embedded.settings.cluster.auth", "enforce");
      for (String file :
          List.of("embedded.secret-file", "embedded.tls.ca", "tls.ca", "token-file")) {
        FILE.put("stele." + file, "prod/missing");
      }
      FILE.put("own-dir", data.resolve("own").toString());

      ApplicationContext context = load(OwnDirectory.class);
      assertHasItsOwnStore(context);
      assertThat(config(context).node().dataDir()).isEqualTo(data.resolve("own"));
      real.setSoTimeout(1);
      assertThatThrownBy(real::accept).isInstanceOf(SocketTimeoutException.class);
    }
  }

  @Test
  void aTestThatListsTheNodesOrOptsOutRunsAsConfigured() {
    FILE.put("port", port);
    FILE.put("raft-port", port + 1);
    FILE.put("stele.embedded.settings.raft.min-free-space", "0B");
    FILE.put("stele.embedded.settings.storage.reserve", "0B");
    assertThat(config(load(OwnNodes.class)).node().dataDir()).isEqualTo(data);
    closeContexts();

    FILE.put("stele.test.isolate-node", "false");
    assertThat(config(load(Plain.class)).node().dataDir()).isEqualTo(data);
  }
}
