// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.auth;

import dev.stele.server.core.auth.AuthRecord.Role;
import java.util.List;

/** A role compiled for fast permission checks. */
record CompiledRole(CompiledRole.Reach read, CompiledRole.Reach write, List<Rule> rules) {
  /**
   * The built-in role {@code backup}. It may also read the permissions, which no rule can express.
   */
  static final CompiledRole BACKUP =
      of(
          new Role(
              List.of(
                  new Rule(Access.READ, "/"),
                  new Rule(Access.READ, "cluster"),
                  new Rule(Access.WRITE, "lease/snapshots/"))));

  /** The built-in role {@code relay}. Compared by identity. */
  static final CompiledRole RELAY = of(new Role(List.of(new Rule(Access.READ, "/"))));

  static CompiledRole of(Role role) {
    return new CompiledRole(
        Reach.of(role, Access.READ), Reach.of(role, Access.WRITE), role.rules());
  }

  Reach reach(Access access) {
    return access == Access.READ ? read : write;
  }

  /**
   * What may be read, or written.
   *
   * @param watchers names of watchers
   * @param cluster whether the cluster itself is included
   * @param tenants names of tenants; some may not exist
   */
  record Reach(KeySet keys, KeySet watchers, boolean cluster, List<String> tenants) {
    private static Reach of(Role role, Access access) {
      List<Rule> rules = role.rules().stream().filter(rule -> rule.access() == access).toList();
      return new Reach(
          KeySet.of(
              rules.stream()
                  .filter(rule -> !rule.isCluster() && !rule.isWatcher() && !rule.isTenant())
                  .flatMap(rule -> rule.keys().stream())
                  .toList()),
          KeySet.of(rules.stream().filter(Rule::isWatcher).map(Rule::watchers).toList()),
          rules.stream().anyMatch(Rule::isCluster),
          rules.stream().filter(Rule::isTenant).map(Rule::tenant).toList());
    }
  }
}
