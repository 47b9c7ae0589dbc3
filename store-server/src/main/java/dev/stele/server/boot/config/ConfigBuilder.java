// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Builds the configuration of an embedded node, starting from the defaults. Unless {@code
 * cluster.nodes} is set, the node forms a single-node cluster. Not thread-safe.
 */
public final class ConfigBuilder {
  /** The highest port that is followed by two more valid ports. */
  static final int LAST_PORT = 65_533;

  private final Map<String, String> settings = new TreeMap<>();

  ConfigBuilder() {}

  /** Sets the data directory, which is created at startup if it is missing. */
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
   * Builds the configuration.
   *
   * @throws ConfigException listing every problem
   */
  public StoreConfig build() {
    Map<String, String> all = new TreeMap<>(settings);
    String api = all.get(Settings.API_LISTEN.name());
    String raft = all.get(Settings.RAFT_LISTEN.name());
    if (api != null && raft != null) {
      String id = all.getOrDefault(Settings.NODE_ID.name(), Settings.NODE_ID.defaultValue());
      all.putIfAbsent(Settings.CLUSTER_NODES.name(), id + "=" + api + "/" + raft);
    }
    return StoreConfig.of(all);
  }
}
