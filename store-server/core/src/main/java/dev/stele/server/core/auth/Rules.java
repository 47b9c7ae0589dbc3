// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.auth;

import dev.stele.server.core.auth.Rights.Verdict;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import java.util.Optional;

/** Compares rules with rights, for commands that explain permissions. The log never uses it. */
public final class Rules {
  private Rules() {}

  /** Whether {@code rights} allow everything that the valid rule {@code line} covers. */
  public static boolean allows(Rights rights, String line) {
    Rule rule = rule(line);
    Access access = rule.access();
    if (rule.isCluster()) {
      return rights.cluster(access) == Verdict.ALLOWED;
    }
    if (rule.isWatcher()) {
      return rights.watcher(access, line.substring(line.indexOf(':') + 1)) == Verdict.ALLOWED;
    }
    if (rule.isTenant()) {
      return rights.hasTenant(access, rule.tenant()) || allows(rights, access.verb() + "/");
    }
    return rule.keys().stream().allMatch(keys -> verdict(rights, access, keys) == Verdict.ALLOWED);
  }

  /**
   * Whether {@code rights} allow the start of what {@code line} covers. Two rules overlap if either
   * allows the start of the other.
   */
  public static boolean allowsStart(Rights rights, String line) {
    Rule rule = rule(line);
    if (rule.isCluster() || rule.isWatcher() || rule.isTenant()) {
      return allows(rights, line);
    }
    Bytes start = rule.keys().get(0).from();
    return rights.range(rule.access(), new KeyRange(start, Optional.of(start.next())))
        == Verdict.ALLOWED;
  }

  private static Verdict verdict(Rights rights, Access access, KeyRange keys) {
    return keys.isSingle()
        ? rights.key(access, Key.trusted(keys.from()))
        : rights.range(access, keys);
  }

  private static Rule rule(String line) {
    Access access = line.startsWith(Access.READ.verb()) ? Access.READ : Access.WRITE;
    return new Rule(access, line.substring(access.verb().length()));
  }
}
