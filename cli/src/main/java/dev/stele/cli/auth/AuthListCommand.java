// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.ExitCode;
import dev.stele.cli.auth.Denials.Denial;
import dev.stele.cli.auth.Token.Stored;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table;
import dev.stele.client.StoreClient;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele auth list}. */
@Command(
    name = "list",
    header = "List callers, roles and limits.",
    footer = {"  stele auth list", "  stele auth list -o json"})
public final class AuthListCommand extends AuthSubcommand {

  @Override
  int work(StoreClient client) throws Exception {
    AuthFacts facts = read(client);
    SortedMap<String, SortedSet<String>> callers = new Grants(facts).byName();
    SortedMap<String, List<String>> tokens = facts.below(AuthFacts.TOKEN);
    tokens
        .keySet()
        .forEach(
            name -> callers.computeIfAbsent(CallerNames.TOKEN + name, none -> new TreeSet<>()));
    List<Denial> denied = new Denials(facts).all();
    SortedMap<String, SortedMap<String, Integer>> limits = new Grants(facts).limits();
    if (isJson()) {
      ObjectNode document = json(facts, callers, denied);
      ArrayNode list = document.putArray("limits");
      limits.forEach((name, most) -> {
        ObjectNode limited = list.addObject().put("name", name);
        most.forEach(limited::put);
      });
      print(document);
      return ExitCode.OK;
    }
    print("mode " + ModeCommand.Mode.of(facts));
    Table table = new Table("CALLER", "ROLES", "UNTIL");
    callers.forEach((name, roles) ->
        table.row(
            name,
            roles.isEmpty() ? "-" : String.join(",", roles),
            end(facts, name).map(Instant::toString).orElse("-")));
    terminal().out().print("\n" + table.text() + "\n" + RoleCommands.table(facts).text());
    if (!limits.isEmpty()) {
      Table limited = new Table("CALLER", "AT MOST");
      limits.forEach((name, most) -> limited.row(name, text(most)));
      terminal().out().print("\n" + limited.text());
    }
    if (!denied.isEmpty()) {
      Table shut = new Table("DENIED", "OF", "BY");
      denied.forEach(denial ->
          shut.row(denial.subject(), Table.orDash(denial.owner()), Table.orDash(denial.author())));
      terminal().out().print("\n" + shut.text());
    }
    return ExitCode.OK;
  }

  private static String text(SortedMap<String, Integer> most) {
    return most.entrySet().stream()
        .map(limit -> limit.getKey() + " " + limit.getValue())
        .collect(Collectors.joining(", "));
  }

  /**
   * When the last token of the caller {@code name} expires; empty if it has none, or never expires.
   */
  private static Optional<Instant> end(AuthFacts facts, String name) {
    List<String> hashes =
        name.startsWith(CallerNames.TOKEN)
            ? facts.lines(AuthFacts.TOKEN + name.substring(CallerNames.TOKEN.length()))
            : List.of();
    return hashes.isEmpty()
        ? Optional.empty()
        : Stored.read(hashes.get(hashes.size() - 1)).untilMillis().map(Instant::ofEpochMilli);
  }

  private static ObjectNode json(
      AuthFacts facts, SortedMap<String, SortedSet<String>> callers, List<Denial> denied) {
    ObjectNode document = Json.object().put("mode", ModeCommand.Mode.of(facts).toString());
    ArrayNode list = document.putArray("callers");
    callers.forEach((name, roles) -> {
      ObjectNode caller = list.addObject().put("name", name);
      ArrayNode own = caller.putArray("roles");
      roles.forEach(own::add);
      end(facts, name).ifPresent(until -> caller.put("until", until.toString()));
    });
    document.set("roles", RoleCommands.json(facts));
    ArrayNode out = document.putArray("denied");
    denied.forEach(denial -> out.add(denial.subject()));
    ArrayNode details = document.putArray("denials");
    denied.forEach(denial ->
        details
            .addObject()
            .put("subject", denial.subject())
            .put("of", denial.owner())
            .put("by", denial.author()));
    return document;
  }
}
