// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import static dev.stele.cli.auth.RoleCommands.json;
import static dev.stele.cli.auth.RoleCommands.table;

import dev.stele.cli.output.Json;
import dev.stele.client.StoreClient;
import picocli.CommandLine.Command;

/** {@code stele auth role list}. */
@Command(
    name = "list",
    header = "List all roles with their rules.",
    footer = {"  stele auth role list", "  stele auth role list -o json"})
public final class RoleListCommand extends AuthSubcommand {

  @Override
  int work(StoreClient client) throws Exception {
    AuthFacts facts = read(client);
    return show(Json.object().set("roles", json(facts)), () -> print(table(facts)));
  }
}
