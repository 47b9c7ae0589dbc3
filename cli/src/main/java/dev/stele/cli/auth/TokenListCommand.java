// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.auth.Token.Stored;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table;
import dev.stele.client.StoreClient;
import dev.stele.server.core.auth.Permissions;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;
import picocli.CommandLine.Command;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele auth token list}. */
@Command(
    name = "list",
    header = "Show all tokens, with their roles and expiry.",
    description = "PREVIOUS UNTIL is when the token from before the last rotation stops working.",
    footer = {"  stele auth token list", "  stele auth token list -o json"})
public final class TokenListCommand extends AuthSubcommand {
  private static final String NEVER = "never";

  @Override
  int work(StoreClient client) throws Exception {
    AuthFacts facts = read(client);
    long now = Instant.now().toEpochMilli();
    SortedMap<String, SortedSet<String>> granted = new Grants(facts).byName();
    Table table = new Table("NAME", "STATE", "ROLES", "UNTIL", "PREVIOUS UNTIL");
    ObjectNode document = Json.object();
    ArrayNode tokens = document.putArray("tokens");
    Denials denials = new Denials(facts);
    for (Map.Entry<String, List<String>> token : facts.below(AuthFacts.TOKEN).entrySet()) {
      String name = CallerNames.TOKEN + token.getKey();
      List<Stored> hashes = token.getValue().stream().map(Stored::read).toList();
      Stored last = hashes.get(hashes.size() - 1);
      Optional<Stored> previous =
          Optional.of(hashes.get(0)).filter(first -> hashes.size() > 1 && first.isValidAt(now));
      SortedSet<String> roles = new TreeSet<>();
      granted.forEach((to, its) -> roles.addAll(Grants.matches(to, name) ? its : List.of()));
      String state = last.isValidAt(now) ? "valid" : "expired";
      if (denials.has(name) || denials.has(Permissions.CERTIFICATE + last.sha256())) {
        state = "denied";
      }
      table.row(
          name,
          state,
          roles.isEmpty() ? "-" : String.join(",", roles),
          last.untilMillis().isEmpty() ? "-" : until(last),
          previous.map(TokenListCommand::until).orElse("-"));
      ObjectNode item = tokens.addObject().put("name", name).put("state", state);
      roles.forEach(item.putArray("roles")::add);
      last.untilMillis().ifPresent(end -> item.put("until", until(last)));
      previous.ifPresent(first -> item.put("previousUntil", until(first)));
    }
    return show(document, () -> print(table));
  }

  private static String until(Stored hash) {
    return hash.untilMillis().map(Instant::ofEpochMilli).map(Instant::toString).orElse(NEVER);
  }
}
