// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.CliException;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.model.FeatureLevels;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import picocli.CommandLine.Command;

/** {@code stele auth grant}. */
@Command(
    name = "grant",
    header = "Grant roles to callers.",
    footer = {
      "  stele auth grant deploy alice token:ci",
      "  stele auth grant read,deploy 'spiffe://prod/client/team-*'",
      "  stele auth grant admin alice --as-node server.yaml"
    })
public final class GrantCommand extends GrantSubcommand {

  @Override
  void check(AuthFacts facts, Set<String> wanted) {
    Set<String> known = new TreeSet<>(facts.below(AuthFacts.ROLE).keySet());
    known.add(AuthFacts.ADMIN);
    if (facts.hasBuiltInBackup()) {
      known.add(AuthFacts.BACKUP);
    }
    for (String role : wanted) {
      if (role.equals(AuthFacts.BACKUP) && !known.contains(role)) {
        throw levelTooLow(
            "the built-in role backup needs", FeatureLevels.BACKUP_ROLE, facts.featureLevel());
      }
      if (role.equals(Permissions.RELAY) && !known.contains(role)) {
        if (!facts.hasBuiltInRelay()) {
          throw levelTooLow(
              "the built-in role relay needs", FeatureLevels.RELAYS, facts.featureLevel());
        }
      } else if (!known.contains(role)) {
        throw CliException.badInput(
            "ROLE",
            "unknown role '"
                + role
                + "' (existing roles: "
                + String.join(", ", known)
                + "); create it with 'stele auth role set'");
      }
    }
  }

  @Override
  Optional<String> warning(AuthFacts facts, Set<String> roles) {
    return roles.contains(AuthFacts.BACKUP) && !facts.hasBuiltInBackup()
        ? Optional.of(RoleCommands.OWN_BACKUP)
        : Optional.empty();
  }

  @Override
  Outcome change(Grants grants, String role, String name) {
    boolean isNew = grants.give(role, name);
    return new Outcome(
        role, name, isNew, name + (isNew ? " now has the role " : " already had the role ") + role);
  }
}
