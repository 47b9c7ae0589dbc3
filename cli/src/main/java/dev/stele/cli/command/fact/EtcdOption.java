// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import dev.stele.client.FactKey;
import picocli.CommandLine.Option;

/** {@code --etcd}, and the translation of the key or prefix beside it. */
final class EtcdOption {
  static final String KEY = "kind/name, or an etcd key: /KEY or etcd:KEY.";

  @Option(
      names = "--etcd",
      description = "The key or prefix is etcd's, although it does not start with /.")
  private boolean etcd;

  FactKey<byte[]> key(String given) {
    return KeyScope.key(given, etcd);
  }

  KeyScope exact(String given) {
    return KeyScope.of(given, etcd, true);
  }

  KeyScope prefix(String given) {
    return KeyScope.of(given, etcd, false);
  }
}
