// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.CliException;
import dev.stele.server.core.auth.Typos;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KindNames;
import java.util.Optional;

/**
 * Rules for etcd keys. Users write the target {@code etcd:KEY}, and the store has the encoded key
 * of the fact. As for other targets, a last slash makes it a prefix.
 */
final class EtcdRules {
  private static final String ETCD = "etcd:";
  private static final String ALL_KEYS = KindNames.ETCD + "/";

  private EtcdRules() {}

  /** The stored form of {@code rule}. A rule about anything else is returned as it is. */
  static String encode(String rule) {
    int start = rule.indexOf(' ') + 1;
    if (!rule.startsWith(ETCD, start)) {
      return rule;
    }
    String key = rule.substring(start + ETCD.length());
    Optional<String> typo = typo(key);
    if (typo.isPresent()) {
      throw CliException.badInput("RULE", typo.get());
    }
    return rule.substring(0, start) + target(key);
  }

  /** The store cannot find typos in the encoded form. */
  private static Optional<String> typo(String key) {
    return key.contains("*")
        ? Optional.of(
            "has a *, which is no wildcard in keys: end the prefix with a slash, or write 'etcd:' for all etcd keys")
        : Typos.inTarget(ETCD + key);
  }

  private static String target(String key) {
    if (key.isEmpty()) {
      return ALL_KEYS;
    }
    String encoded = EtcdKeys.encode(Bytes.utf8(key)).toString();
    // A slash is encoded as "/=", and a prefix must end with the slash.
    return key.endsWith("/") ? encoded.substring(0, encoded.length() - 1) : encoded;
  }

  /** The form of a stored rule that users write. Unchanged unless {@link #encode} reverses it. */
  static String decode(String stored) {
    int start = stored.indexOf(' ') + 1;
    String target = stored.substring(start);
    Optional<String> key =
        target.equals(ALL_KEYS)
            ? Optional.of("")
            : EtcdKeys.tryDecode(
                    Key.trusted(Bytes.utf8(target.endsWith("/") ? target + "=" : target)))
                .map(Bytes::toUtf8);
    return key.filter(it -> typo(it).isEmpty() && target(it).equals(target))
        .map(it -> stored.substring(0, start) + ETCD + it)
        .orElse(stored);
  }
}
