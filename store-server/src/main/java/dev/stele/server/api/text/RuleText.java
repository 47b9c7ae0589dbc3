// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.text;

import dev.stele.server.core.auth.Typos;
import dev.stele.server.core.model.KindNames;
import java.util.Optional;

/**
 * Translates the rules of roles, whose targets may have any form of {@link KeyText}. A last slash
 * makes a target a prefix, and {@code /} alone is every key of the store.
 */
public final class RuleText {
  private static final String ALL_ETCD_KEYS = KindNames.ETCD + "/";

  private RuleText() {}

  /**
   * The stored form of {@code rule}. A rule about anything but etcd keys is returned as it is.
   *
   * @throws IllegalArgumentException for a typo, which the store could not find in the stored form.
   *     The message follows the rule's name
   */
  public static String stored(String rule) {
    int start = rule.indexOf(' ') + 1;
    String target = rule.substring(start);
    if (!KeyText.isEtcd(target) || target.equals("/")) {
      return rule;
    }
    Optional<String> typo = typo(target);
    if (typo.isPresent()) {
      throw new IllegalArgumentException(typo.get());
    }
    return rule.substring(0, start) + storedTarget(target);
  }

  /** The form of a stored rule that users write. Unchanged unless it is plain text in that form. */
  public static String shown(String stored) {
    int start = stored.indexOf(' ') + 1;
    String target = stored.substring(start);
    return KeyText.etcdKey(target.endsWith("/") ? target + "=" : target)
        .map(key -> KeyText.ETCD + key.toUtf8())
        .filter(it -> typo(it).isEmpty() && storedTarget(it).equals(target))
        .map(it -> stored.substring(0, start) + it)
        .orElse(stored);
  }

  private static Optional<String> typo(String target) {
    return target.startsWith(KeyText.ETCD) && target.contains("*")
        ? Optional.of(
            "has a *, which is no wildcard in keys: end the prefix with a slash, or write 'etcd:'"
                + " for all etcd keys")
        : Typos.inTarget(target);
  }

  private static String storedTarget(String target) {
    if (target.equals(KeyText.ETCD)) {
      return ALL_ETCD_KEYS;
    }
    String stored = KeyText.stored(target);
    // A slash is stored as "/=", and a prefix must end with the slash.
    return target.endsWith("/") ? stored.substring(0, stored.length() - 1) : stored;
  }
}
