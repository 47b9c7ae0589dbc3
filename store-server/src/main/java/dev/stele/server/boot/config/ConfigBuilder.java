// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Builds the configuration of an embedded node, starting from the defaults. Unless {@code
 * cluster.nodes} is set, the node forms a single-node cluster. Not thread-safe.
 */
public final class ConfigBuilder {
  private static final Logger LOG = LoggerFactory.getLogger(ConfigBuilder.class);

  /** The highest port that is followed by two more valid ports. */
  static final int LAST_PORT = 65_533;

  private final Map<String, String> settings = new TreeMap<>();
  private @Nullable Map<String, String> environment;

  ConfigBuilder() {}

  /**
   * Sets the data directory, which is required, and is created at startup if it is missing. A
   * relative path starts at the working directory.
   */
  public ConfigBuilder dataDir(Path directory) {
    return set(Settings.NODE_DATA_DIR.name(), directory.toString());
  }

  /**
   * Sets three consecutive loopback ports: {@code first} for clients, the next for Raft, and the
   * third for metrics and health. 1 to 65533; 7400 by default.
   *
   * @throws ConfigException if it is out of range
   */
  public ConfigBuilder ports(int first) {
    if (first < 1 || first > LAST_PORT) {
      throw new ConfigException(
          List.of(
              new ConfigProblem(
                  List.of(Settings.API_LISTEN.name()),
                  "\"" + first + "\" is invalid; expected a port from 1 to " + LAST_PORT)));
    }
    return set(Settings.API_LISTEN.name(), "127.0.0.1:" + first)
        .set(Settings.RAFT_LISTEN.name(), "127.0.0.1:" + (first + 1))
        .set(Settings.HTTP_LISTEN.name(), "127.0.0.1:" + (first + 2));
  }

  /**
   * Sets any key, as {@code --set} does; the last value wins. {@link #build} validates it.
   *
   * @param key one of {@link Settings}, such as {@code storage.block-cache}
   */
  public ConfigBuilder set(String key, String value) {
    settings.put(key, value);
    return this;
  }

  /**
   * Applies the {@code STELE_} variables of a server process, such as those in {@code
   * System.getenv()}. The other methods override them.
   *
   * <p>Without this call, {@link #build} logs those of this process that have no effect. It fails
   * if they describe a cluster, and the node would instead form a new one of its own.
   */
  public ConfigBuilder environment(Map<String, String> variables) {
    environment = Map.copyOf(variables);
    return this;
  }

  /**
   * Builds the configuration.
   *
   * @throws ConfigException listing every problem
   */
  public StoreConfig build() {
    return build(
        System.getenv(),
        ignored ->
            LOG.warn(
                "the embedded node ignores the environment variables {}. To apply them, call"
                    + " ConfigBuilder.environment(System.getenv())",
                ignored));
  }

  StoreConfig build(Map<String, String> ofProcess, Consumer<List<String>> report) {
    Map<String, String> variables = environment == null ? Map.of() : environment;
    Map<String, String> all = new TreeMap<>(settings);
    String api = given(Settings.API_LISTEN, variables);
    String raft = given(Settings.RAFT_LISTEN, variables);
    boolean hasNodes = given(Settings.CLUSTER_NODES, variables) != null;
    if (api != null && raft != null && !hasNodes) {
      String id =
          Objects.toString(given(Settings.NODE_ID, variables), Settings.NODE_ID.defaultValue());
      all.put(Settings.CLUSTER_NODES.name(), id + "=" + api + "/" + raft);
    }
    List<String> overrides =
        all.entrySet().stream().map(it -> it.getKey() + "=" + it.getValue()).toList();
    StoreConfig config =
        ConfigLoader.load(ConfigSources.none().withEnvironment(variables).withOverrides(overrides))
            .config();
    DataLocation.requireSet(config);
    List<String> ignored = ServerVariables.ignored(ofProcess, all);
    if (environment == null && !ignored.isEmpty()) {
      report.accept(ignored);
      if (!hasNodes) {
        ServerVariables.requireNoCluster(ofProcess, config);
      }
    }
    for (Setting<?> key : List.of(Settings.LOG_LEVEL, Settings.LOG_FORMAT)) {
      if (given(key, variables) != null) {
        LOG.warn("{} has no effect on an embedded node, which uses the application's logging", key);
      }
    }
    return config;
  }

  private @Nullable String given(Setting<?> key, Map<String, String> variables) {
    return settings.getOrDefault(key.name(), variables.get(key.environmentVariable()));
  }
}
