// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.testing.FreePorts;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.SocketTimeoutException;
import java.nio.file.Path;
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
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationContextInitializer;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.MapPropertySource;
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
