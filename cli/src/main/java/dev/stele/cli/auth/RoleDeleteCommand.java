// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.CliException;
import dev.stele.cli.output.Json;
import dev.stele.client.StoreClient;
import dev.stele.client.error.Reason;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code stele auth role delete}. */
@Command(
    name = "delete",
    header = "Delete a role.",
    description = "Its callers keep only the rights of their other roles.",
    footer = "  stele auth role delete deploy")
public final class RoleDeleteCommand extends AccessChangeCommand {
  @Parameters(paramLabel = "ROLE", description = "The role's name, such as deploy.")
  private String role = "";

  @Override
  int work(StoreClient client) throws Exception {
    int callers =
        change(
            client,
            facts -> {
              if (role.equals(AuthFacts.BACKUP) && facts.hasBuiltInBackup()) {
                throw CliException.badInput(
                    "ROLE", "the role backup is built in and cannot be deleted");
              }
              if (!facts.has(AuthFacts.ROLE + role)) {
                throw new CliException(
                    Reason.NOT_FOUND, "the role " + role + " does not exist", "ROLE");
              }
              facts.put(AuthFacts.ROLE + role, List.of());
              // Otherwise a new role with this name would inherit the callers.
              Grants grants = new Grants(facts);
              List<String> names =
                  grants.byName().entrySet().stream()
                      .filter(granted -> granted.getValue().contains(role))
                      .map(Map.Entry::getKey)
                      .toList();
              grants.dropRole(role);
              return names.size();
            });
    return show(
        reported(Json.object().put("role", role).put("callers", callers)),
        "role " + role + " deleted; " + callers + " callers had it");
  }
}
