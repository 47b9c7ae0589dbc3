// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.Terminal;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table;
import dev.stele.client.ListOptions;
import dev.stele.client.Page;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.error.Reason;
import dev.stele.client.error.SteleException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code stele auth role}. */
@Command(name = "role", header = "Manage roles.", synopsisSubcommandLabel = "COMMAND")
public final class RoleCommands {
  /** For a cluster that defines a role with the name of the built-in one. */
  static final String OWN_BACKUP =
      "this cluster's own role backup replaces the built-in one, and cannot take a full backup in"
          + " mode enforce; 'stele auth role delete backup' deletes it with its grants";

  private static final String EVERYTHING = "everything";
  private static final String FULL_BACKUPS = "full backups";

  /** {@code stele auth role set}. */
  @Command(
      name = "set",
      header = "Create a role, or replace its rules.",
      description = {
        "A RULE is 'read TARGET' or 'write TARGET'; neither implies the other. TARGET" + " is",
        "  desired/prod/web   one key",
        "  desired/prod/      every key with this prefix",
        "  /                  every key; kind policies are read-only",
        "  cluster            read: status and metrics; write: membership and maintenance",
        "  watcher:NAME       a named watcher's reports; a trailing * is a wildcard",
        "The given rules replace the role's existing ones."
      },
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele auth role set read 'read /' 'read cluster'",
        "  stele auth role set deploy 'read desired/' 'write desired/prod/'"
      })
  public static final class RoleSetCommand extends AuthCommand.Part {
    @Parameters(index = "0", paramLabel = "ROLE", description = "The role's name, such as deploy.")
    private String role = "";

    @Parameters(index = "1..*", paramLabel = "RULE", arity = "1..*", description = "See above.")
    private List<String> rules = List.of();

    /** For this terminal. */
    public RoleSetCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    int work(StoreClient client) throws Exception {
      boolean isNew =
          change(
              client,
              facts -> {
                boolean absent = !facts.has(AuthFacts.ROLE + role);
                facts.put(AuthFacts.ROLE + role, rules);
                return absent;
              });
      if (role.equals(AuthFacts.BACKUP)) {
        warn(OWN_BACKUP);
      }
      for (String rule : rules) {
        doubt(client, rule).ifPresent(this::warn);
      }
      if (isJson()) {
        print(json(role, rules));
      } else {
        print("role " + role + (isNew ? " created" : " changed"));
      }
      return ExitCode.OK;
    }

    /** Why the valid {@code rule} probably covers less than its author thinks. */
    private static Optional<String> doubt(StoreClient client, String rule) throws Exception {
      String target = rule.substring(rule.indexOf(' ') + 1);
      if (target.indexOf('/') < 1 || target.startsWith("watcher:")) {
        return Optional.empty();
      }
      boolean isPrefix = target.endsWith("/");
      Selector below = Selector.prefix(isPrefix ? target : target + "/");
      try {
        Page<byte[]> page =
            await(client.facts().raw().list(below, ListOptions.defaults().limit(1)));
        return isPrefix || page.facts().isEmpty()
            ? Optional.empty()
            : Optional.of(
                "'" + rule + "' covers this one key; '" + rule + "/' covers the keys below it");
      } catch (SteleException failed) {
        // The role is set, whatever becomes of this hint.
        return failed.reason() == Reason.UNKNOWN_KIND
            ? Optional.of("'" + rule + "' names a kind that does not exist; see 'stele kind list'")
            : Optional.empty();
      }
    }
  }

  /** {@code stele auth role delete}. */
  @Command(
      name = "delete",
      header = "Delete a role.",
      description = "Its callers keep only the rights of their other roles.",
      footerHeading = "%nExample:%n",
      footer = "  stele auth role delete deploy")
  public static final class RoleDeleteCommand extends AuthCommand.Part {
    @Parameters(paramLabel = "ROLE", description = "The role's name, such as deploy.")
    private String role = "";

    /** For this terminal. */
    public RoleDeleteCommand(Terminal terminal) {
      super(terminal);
    }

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
                // Else a new role of this name would have callers from the start.
                Grants grants = new Grants(facts);
                List<String> names =
                    grants.byName().entrySet().stream()
                        .filter(granted -> granted.getValue().contains(role))
                        .map(Map.Entry::getKey)
                        .toList();
                grants.dropRole(role);
                return names.size();
              });
      if (isJson()) {
        print(Json.object().put("role", role).put("callers", callers));
      } else {
        print("role " + role + " deleted; " + callers + " callers had it");
      }
      return ExitCode.OK;
    }
  }

  /** {@code stele auth role list}. */
  @Command(
      name = "list",
      header = "List all roles with their rules.",
      footerHeading = "%nExamples:%n",
      footer = {"  stele auth role list", "  stele auth role list -o json"})
  public static final class RoleListCommand extends AuthCommand.Part {
    /** For this terminal. */
    public RoleListCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    int work(StoreClient client) throws Exception {
      AuthFacts facts = read(client);
      if (isJson()) {
        ObjectNode document = Json.object();
        document.set("roles", json(facts));
        print(document);
      } else {
        terminal().out().print(table(facts).text());
      }
      return ExitCode.OK;
    }
  }

  static Table table(AuthFacts facts) {
    Table table = new Table("ROLE", "ALLOWS").row(AuthFacts.ADMIN, EVERYTHING);
    if (facts.hasBuiltInBackup()) {
      table.row(AuthFacts.BACKUP, FULL_BACKUPS);
    }
    facts.below(AuthFacts.ROLE).forEach((role, rules) -> table.row(role, String.join(", ", rules)));
    return table;
  }

  static ArrayNode json(AuthFacts facts) {
    ArrayNode roles = Json.object().putArray("roles");
    roles.add(json(AuthFacts.ADMIN, List.of(EVERYTHING)));
    if (facts.hasBuiltInBackup()) {
      roles.add(json(AuthFacts.BACKUP, List.of(FULL_BACKUPS)));
    }
    facts.below(AuthFacts.ROLE).forEach((role, rules) -> roles.add(json(role, rules)));
    return roles;
  }

  private static ObjectNode json(String role, List<String> rules) {
    ObjectNode node = Json.object().put("role", role);
    ArrayNode list = node.putArray("rules");
    rules.forEach(list::add);
    return node;
  }
}
