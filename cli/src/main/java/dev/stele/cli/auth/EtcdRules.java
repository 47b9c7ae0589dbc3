// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.Require;
import dev.stele.server.api.text.RuleText;

/** {@link RuleText} for the argument RULE. */
final class EtcdRules {
  private EtcdRules() {}

  static String encode(String rule) {
    return Require.valid("RULE", () -> RuleText.stored(rule));
  }

  static String decode(String stored) {
    return RuleText.shown(stored);
  }
}
