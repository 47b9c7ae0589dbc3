// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table;
import dev.stele.server.core.auth.Permissions;
import java.util.List;
import picocli.CommandLine.Command;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele auth role}. */
@Command(
    name = "role",
    header = "Manage roles.",
    subcommands = {RoleListCommand.class, RoleSetCommand.class, RoleDeleteCommand.class})
public final class RoleCommands {
  /** For a cluster that defines a role with the name of the built-in one. */
  static final String OWN_BACKUP =
      "this cluster's own role backup replaces the built-in one, and cannot take a full backup in"
          + " mode enforce; 'stele auth role delete backup' deletes it with its grants";

  private static final String EVERYTHING = "everything";
  private static final String FULL_BACKUPS = "full backups";
  private static final String RELAYING = "following the log as a relay";

  static Table table(AuthFacts facts) {
    Table table = new Table("ROLE", "ALLOWS").row(AuthFacts.ADMIN, EVERYTHING);
    if (facts.hasBuiltInBackup()) {
      table.row(AuthFacts.BACKUP, FULL_BACKUPS);
    }
    if (facts.hasBuiltInRelay()) {
      table.row(Permissions.RELAY, RELAYING);
    }
    facts
        .below(AuthFacts.ROLE)
        .forEach((role, rules) -> table.row(role, String.join(", ", shown(rules))));
    return table;
  }

  static ArrayNode json(AuthFacts facts) {
    ArrayNode roles = Json.object().putArray("roles");
    roles.add(json(AuthFacts.ADMIN, List.of(EVERYTHING)));
    if (facts.hasBuiltInBackup()) {
      roles.add(json(AuthFacts.BACKUP, List.of(FULL_BACKUPS)));
    }
    if (facts.hasBuiltInRelay()) {
      roles.add(json(Permissions.RELAY, List.of(RELAYING)));
    }
    facts.below(AuthFacts.ROLE).forEach((role, rules) -> roles.add(json(role, rules)));
    return roles;
  }

  static ObjectNode json(String role, List<String> rules) {
    ObjectNode node = Json.object().put("role", role);
    ArrayNode list = node.putArray("rules");
    shown(rules).forEach(list::add);
    return node;
  }

  private static List<String> shown(List<String> rules) {
    return rules.stream().map(EtcdRules::decode).toList();
  }
}
