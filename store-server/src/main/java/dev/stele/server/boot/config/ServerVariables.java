// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

import dev.stele.server.common.Marker;
import java.io.IOException;
import java.util.List;
import java.util.Map;

/**
 * The {@code STELE_} variables of a server process, in a program that embeds a node and does not
 * apply them. Applying them unasked could give a running program another id, directory or address.
 */
public final class ServerVariables {
  private ServerVariables() {}

  /** As {@link ConfigBuilder#build}, for a caller that reports the ignored variables itself. */
  public static StoreConfig buildWithout(Map<String, String> variables, ConfigBuilder builder) {
    return builder.build(variables, ignored -> {});
  }

  /** The variables that name a key, but not the value that {@code settings} give it. */
  static List<String> ignored(Map<String, String> variables, Map<String, String> settings) {
    return Settings.all().stream()
        .filter(key -> {
          String value = variables.get(key.environmentVariable());
          return value != null && !value.strip().equals(settings.get(key.name()));
        })
        .map(Setting::environmentVariable)
        .toList();
  }

  /**
   * Checks a node that was given no {@code cluster.nodes}. One that has data may keep running.
   *
   * @throws ConfigException if it would form a cluster of its own, against the variables
   */
  static void requireNoCluster(Map<String, String> variables, StoreConfig config) {
    String nodes = Settings.CLUSTER_NODES.environmentVariable();
    String join = Settings.CLUSTER_JOIN.environmentVariable();
    boolean listsPeers = variables.getOrDefault(nodes, "").contains(",");
    boolean joins = Boolean.parseBoolean(variables.getOrDefault(join, "").strip());
    if ((listsPeers || joins)
        && !config.cluster().join()
        && !config.relay().isOn()
        && isNew(config)) {
      throw new ConfigException(
          List.of(
              new ConfigProblem(
                  List.of(Settings.CLUSTER_NODES.name()),
                  "must be set, because the variable "
                      + (listsPeers ? nodes : join)
                      + " describes a cluster, but configures only a server process: this embedded"
                      + " node would form a separate cluster. To run it alone, list only this node")));
    }
  }

  private static boolean isNew(StoreConfig config) {
    try {
      return !Marker.NODE.exists(config.node().dataDir());
    } catch (IOException unknown) {
      return true;
    }
  }
}
