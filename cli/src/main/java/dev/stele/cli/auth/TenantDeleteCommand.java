// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.CliException;
import dev.stele.cli.output.Json;
import dev.stele.client.StoreClient;
import dev.stele.client.error.Reason;
import dev.stele.server.core.auth.Tenant;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele tenant delete}. */
@Command(
    name = "delete",
    header = "Delete a tenant, and keep its keys.",
    description = "Its quotas end, and rules that name it no longer allow anything.",
    footer = "  stele tenant delete acme")
public final class TenantDeleteCommand extends AccessChangeCommand {
  @Parameters(paramLabel = "TENANT", description = "The tenant's name, such as acme.")
  private String tenant = "";

  @Override
  int work(StoreClient client) throws Exception {
    ObjectNode result = change(client, this::delete);
    return show(reported(result), "tenant " + tenant + " deleted; its keys are kept");
  }

  private ObjectNode delete(AuthFacts facts) {
    if (!facts.has(Tenant.PATH + tenant)) {
      throw new CliException(
          Reason.NOT_FOUND,
          "the tenant " + tenant + " does not exist; see 'stele tenant list'",
          "TENANT");
    }
    facts.put(Tenant.PATH + tenant, List.of());
    List<String> roles =
        facts.below(AuthFacts.ROLE).entrySet().stream()
            .filter(role ->
                role.getValue().stream()
                    .anyMatch(rule -> rule.endsWith(" " + Tenant.TARGET + tenant)))
            .map(Map.Entry::getKey)
            .toList();
    if (!roles.isEmpty()) {
      warn(
          "these roles still name the tenant, and would cover a new one of that name: "
              + String.join(", ", roles));
    }
    return Json.object().put("name", tenant);
  }
}
