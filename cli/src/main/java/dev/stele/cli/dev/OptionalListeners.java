// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.dev;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * The etcd listener and the JSON listener of a local node. They are recorded in its directory when
 * it starts, so that a later command can show them.
 *
 * @param etcd {@code host:port}; empty if it is off
 * @param web the same for the JSON API
 */
record OptionalListeners(String etcd, String web) {
  private static final String ETCD = "etcd.listen=";
  private static final String WEB = "web.listen=";

  /** The listeners of a node that starts with these {@code key=value} settings. */
  static OptionalListeners of(List<String> settings) {
    return new OptionalListeners(last(ETCD, settings), last(WEB, settings));
  }

  private static String last(String key, List<String> settings) {
    return settings.stream()
        .filter(setting -> setting.startsWith(key))
        .map(setting -> setting.substring(key.length()).strip())
        .reduce("", (earlier, later) -> later);
  }

  /** Those that {@code node} last started with. */
  static OptionalListeners load(DevNode node) throws IOException {
    return of(Files.exists(file(node)) ? Files.readAllLines(file(node)) : List.of());
  }

  void save(DevNode node) throws IOException {
    Files.write(file(node), settings());
  }

  private static Path file(DevNode node) {
    return node.directory().resolve("listeners");
  }

  /** As {@code key=value} each. */
  List<String> settings() {
    return List.of(ETCD + etcd, WEB + web);
  }
}
