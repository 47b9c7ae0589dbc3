// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.Terminal;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table.Printable;
import dev.stele.client.StoreClient;
import dev.stele.server.core.model.FeatureLevels;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code stele auth grant} and {@code stele auth revoke}. */
public final class GrantCommands {
  private GrantCommands() {}

  /** What the two have in common. */
  private abstract static class Part extends AuthCommand.Part {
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

    Part(Terminal terminal) {
      super(terminal);
    }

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
      if (isJson()) {
        ObjectNode document = Json.object();
        ArrayNode list = document.putArray("changes");
        outcomes.forEach(
            outcome ->
                list.addObject()
                    .put("role", outcome.role())
                    .put("name", outcome.name())
                    .put("changed", outcome.changed()));
        print(document);
      } else {
        outcomes.forEach(outcome -> print(Printable.of(outcome.text())));
      }
      return ExitCode.OK;
    }

    void check(AuthFacts facts, Set<String> wanted) {}

    Optional<String> warning(AuthFacts facts, Set<String> roles) {
      return Optional.empty();
    }

    abstract Outcome change(Grants grants, String role, String name);
  }

  /**
   * What became of one role of one caller.
   *
   * @param text for people
   */
  private record Outcome(String role, String name, boolean changed, String text) {}

  /** {@code stele auth grant}. */
  @Command(
      name = "grant",
      header = "Grant roles to callers.",
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele auth grant deploy alice token:ci",
        "  stele auth grant read,deploy 'spiffe://prod/client/team-*'",
        "  stele auth grant admin alice --as-node server.yaml"
      })
  public static final class GrantCommand extends Part {
    /** For this terminal. */
    public GrantCommand(Terminal terminal) {
      super(terminal);
    }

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
        if (!known.contains(role)) {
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
          role,
          name,
          isNew,
          name + (isNew ? " now has the role " : " already had the role ") + role);
    }
  }

  /** {@code stele auth revoke}. */
  @Command(
      name = "revoke",
      header = "Revoke roles from callers.",
      description =
          "Applies to every write that has not completed yet. To block a caller regardless"
              + " of its roles, use 'stele auth deny'.",
      footerHeading = "%nExample:%n",
      footer = "  stele auth revoke deploy alice")
  public static final class RevokeCommand extends Part {
    /** For this terminal. */
    public RevokeCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    Outcome change(Grants grants, String role, String name) {
      boolean had = grants.take(role, name);
      Collection<String> wider = grants.wider(role, name);
      String text = name + (had ? " no longer has the role " : " did not have the role ") + role;
      if (!wider.isEmpty()) {
        text = name + " still has the role " + role + " through " + String.join(", ", wider);
      } else if (role.equals(AuthFacts.ADMIN) && !grants.isGiven(role)) {
        text += "; no caller has it now, and only --as-node can grant it";
      }
      return new Outcome(role, name, had, text);
    }
  }
}
