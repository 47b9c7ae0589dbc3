// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.output.Json;
import dev.stele.cli.output.Printable;
import dev.stele.client.StoreClient;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

/** The base class of the two grant commands. */
abstract class GrantSubcommand extends AccessChangeCommand {
  @Parameters(
      index = "0",
      paramLabel = "ROLE[,ROLE…]",
      description = "The roles; see 'stele auth role list'.")
  private String given = "";

  @Parameters(
      index = "1..*",
      paramLabel = "NAME",
      arity = "1..*",
      description = "The callers, such as alice, spiffe://prod/client/alice or token:ci.")
  private List<String> names = List.of();

  @Override
  final int work(StoreClient client) throws Exception {
    Set<String> roles = new TreeSet<>(List.of(given.split(",", -1)));
    String cluster = await(client.cluster().whoAmI()).cluster();
    List<Outcome> outcomes =
        change(
            client,
            facts -> {
              check(facts, roles);
              warning(facts, roles).ifPresent(this::warn);
              CallerNames callers = new CallerNames(facts, cluster);
              List<Outcome> all = new ArrayList<>();
              for (String name : names.stream().map(callers::whole).distinct().toList()) {
                for (String role : roles) {
                  all.add(change(new Grants(facts), role, name));
                }
              }
              return all;
            });
    return show(
        reported(Json.object().set("changes", Json.array(outcomes, Outcome::json))),
        () -> outcomes.forEach(outcome -> print(Printable.of(outcome.text()))));
  }

  void check(AuthFacts facts, Set<String> wanted) {}

  Optional<String> warning(AuthFacts facts, Set<String> roles) {
    return Optional.empty();
  }

  abstract Outcome change(Grants grants, String role, String name);

  /** The outcome for one role of one caller. */
  record Outcome(String role, String name, boolean changed, String text) {
    JsonNode json() {
      return Json.object().put("role", role).put("name", name).put("changed", changed);
    }
  }
}
