// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.output.Json;
import dev.stele.client.StoreClient;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import picocli.CommandLine.Command;

/** {@code stele auth token delete}. */
@Command(
    name = "delete",
    header = "Delete a token, and revoke its roles.",
    footer = "  stele auth token delete ci")
public final class TokenDeleteCommand extends TokenSubcommand {

  @Override
  int work(StoreClient client) throws Exception {
    SortedSet<String> roles =
        change(
            client,
            facts -> {
              require(facts);
              facts.put(AuthFacts.TOKEN + name(), List.of());
              // Otherwise the next token with this name would inherit its grants.
              Grants grants = new Grants(facts);
              SortedSet<String> had = grants.byName().getOrDefault(caller(), new TreeSet<>());
              grants.dropName(caller());
              return had;
            });
    return show(
        reported(Json.object().put("name", caller())),
        caller()
            + " is deleted"
            + (roles.isEmpty() ? "" : ", with its roles: " + String.join(", ", roles)));
  }
}
