// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import static dev.stele.spring.NodeSettings.DATA_DIR;
import static dev.stele.spring.NodeSettings.ID;
import static dev.stele.spring.NodeSettings.NODES;
import static dev.stele.spring.NodeSettings.UPSTREAMS;

import dev.stele.server.boot.StartException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.PropertySourcesPlaceholdersResolver;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.util.FileSystemUtils;

/**
 * Starts the embedded node of a Spring test's context: alone, and on a temporary directory. So it
 * meets neither the application's real cluster nor the nodes of other cached contexts. What the
 * test sets itself still applies.
 */
final class TestNode {
  private static final Logger LOG = LoggerFactory.getLogger(SteleNode.class);

  /** The property source that the starter adds to every Spring test. */
  private static final String TEST_MARKER = "steleTestMarker";

  /** Another process can take a port between the search and the start. */
  private static final int ATTEMPTS = 4;

  private static final Pattern ADDRESSES =
      Pattern.compile("cluster\\.nodes|.*listen|etcd\\.(advertise|plaintext)");

  /** The keys that tie a node to its deployment, besides its addresses. */
  private static final Pattern DEPLOYMENT =
      Pattern.compile(
          "node\\.id|cluster\\.(secret.*|join|auth)|(tls|auth|relay)\\..*|http\\.tls|etcd\\.(cert|key|client-.*)");

  private static final Pattern LOCAL_NODE =
      Pattern.compile("[^,=]+=(127\\.0\\.0\\.1|localhost|\\[::1]):[^,]+");

  private TestNode() {}

  static boolean isWanted(ConfigurableEnvironment environment) {
    return environment.getPropertySources().contains(TEST_MARKER)
        && environment.getProperty("stele.test.isolate-node", Boolean.class, true)
        && !settings(ownProperties(environment)).containsKey(NODES);
  }

  /** The properties from the test's annotations and its {@code DynamicPropertySource} methods. */
  static Binder ownProperties(ConfigurableEnvironment environment) {
    List<PropertySource<?>> own =
        environment.getPropertySources().stream()
            .takeWhile(
                it ->
                    !it.getName()
                        .equals(StandardEnvironment.SYSTEM_PROPERTIES_PROPERTY_SOURCE_NAME))
            .filter(it -> !ConfigurationPropertySources.isAttachedConfigurationPropertySource(it))
            .toList();
    return new Binder(
        ConfigurationPropertySources.from(own),
        new PropertySourcesPlaceholdersResolver(environment));
  }

  /** Whether the client's certificates and token are for a cluster that this test does not use. */
  static boolean dropsCredentials(ConfigurableEnvironment environment) {
    if (!isWanted(environment) || isLocal(settings(Binder.get(environment)))) {
      return false;
    }
    Binder own = ownProperties(environment);
    return !own.bind("stele.endpoints", Bindable.listOf(String.class)).isBound()
        && !settings(own).containsKey("tls.mode");
  }

  private static Map<String, String> settings(Binder binder) {
    return NodeSettings.given(
        binder.bindOrCreate("stele.embedded", SteleEmbeddedProperties.class), binder);
  }

  /** Whether the application's node is alone on this machine anyway. */
  private static boolean isLocal(Map<String, String> values) {
    return (!values.containsKey(NODES) || LOCAL_NODE.matcher(values.get(NODES)).matches())
        && !Boolean.parseBoolean(values.get("cluster.join"))
        && values.getOrDefault(UPSTREAMS, "").isBlank();
  }

  static SteleNode start(SteleEmbeddedProperties properties, ConfigurableEnvironment environment) {
    Map<String, String> own = settings(ownProperties(environment));
    Map<String, String> values = NodeSettings.given(properties, Binder.get(environment));
    boolean isLocal = isLocal(values);
    if (!isLocal) {
      values.keySet().removeIf(key -> !own.containsKey(key) && DEPLOYMENT.matcher(key).matches());
    }
    values.putIfAbsent(
        ID, isLocal ? values.getOrDefault(NODES, "n0").replaceFirst("=.*", "").strip() : "n0");
    values.putIfAbsent("storage.reserve", "0B");
    values.putIfAbsent("raft.min-free-space", "0B");
    for (int attempt = 1; ; attempt++) {
      // The first context of a local node gets its ports, at which a test may connect.
      if (!isLocal || attempt > 1) {
        values.keySet().removeIf(key -> !own.containsKey(key) && ADDRESSES.matcher(key).matches());
        putFreePorts(values);
      }
      try {
        return start(new HashMap<>(values), own.containsKey(DATA_DIR), properties.restart());
      } catch (StartException e) {
        if (attempt == ATTEMPTS) {
          throw e;
        }
      }
    }
  }

  private static SteleNode start(Map<String, String> values, boolean hasOwnData, boolean restarts) {
    Path temporary = temporaryDirectory();
    if (!hasOwnData) {
      values.put(DATA_DIR, temporary.toString());
    }
    NodeSettings.putOwnAddresses(values);
    try {
      NodeSettings settings = new NodeSettings(values, values.getOrDefault(ID, ""), Map.of());
      SteleNode node =
          new SteleNode(settings.build(), settings.id(), restarts, () -> delete(temporary));
      LOG.info(
          "this test's Stele node runs alone, at {} and in {}. Set stele.test.isolate-node=false to run it as configured",
          node.server().apiAddress(),
          values.get(DATA_DIR));
      return node;
    } catch (RuntimeException e) {
      delete(temporary);
      throw e;
    }
  }

  private static void putFreePorts(Map<String, String> values) {
    try (ServerSocket api = freePort();
        ServerSocket raft = freePort()) {
      values.putIfAbsent("api.listen", "127.0.0.1:" + api.getLocalPort());
      values.putIfAbsent("raft.listen", "127.0.0.1:" + raft.getLocalPort());
      values.putIfAbsent("http.listen", "127.0.0.1:0");
    } catch (IOException e) {
      throw new UncheckedIOException("cannot find free ports for the test's Stele node", e);
    }
  }

  private static ServerSocket freePort() throws IOException {
    return new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
  }

  private static Path temporaryDirectory() {
    try {
      return Files.createTempDirectory("stele-test-");
    } catch (IOException e) {
      throw new UncheckedIOException(
          "cannot create a directory for the test's Stele node in "
              + System.getProperty("java.io.tmpdir")
              + ". Set java.io.tmpdir to a writable directory",
          e);
    }
  }

  private static void delete(Path directory) {
    try {
      FileSystemUtils.deleteRecursively(directory);
    } catch (IOException e) {
      LOG.warn("cannot delete {}, the data of a test's Stele node: {}", directory, e.toString());
    }
  }
}
