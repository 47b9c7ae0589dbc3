// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.replica;

import dev.stele.cli.ExitCode;
import dev.stele.cli.Require;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table;
import dev.stele.client.AppliedQuery;
import dev.stele.client.AppliedReport;
import dev.stele.client.AppliedReport.State;
import dev.stele.client.AppliedReport.Watcher;
import dev.stele.client.Keys;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.server.api.text.KeyText;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele applied}. */
@Command(
    name = "applied",
    header = "Wait until watchers have applied a revision, or show which ones lag.",
    description = {
      "Queries the named watchers on all nodes. Returns when enough of them have"
          + " applied the revision, when a required one has refused it, or after"
          + " --timeout. A disconnected watcher does not count as applied.",
      "Exits with code 0 if the revision is applied, 1 if a watcher lags or has"
          + " refused it, and 3 if a node did not respond."
    },
    footer = {
      "  stele applied --revision 42 --expect edge-1,edge-2 --timeout 30s",
      "  stele applied --revision 42 --selector desired/ --wait 90%%"
    })
public final class AppliedCommand extends StoreCommand {
  private static final Pattern PART = Pattern.compile("(\\d{1,9})(%?)");

  @Option(
      names = "--revision",
      paramLabel = "R",
      required = true,
      description = "The revision that must have been applied.")
  private long revision;

  @Option(
      names = "--expect",
      paramLabel = "NAME,…",
      split = ",",
      description =
          "The watchers to wait for, even if not yet connected (default: all known" + " watchers).")
  private List<String> expected = List.of();

  @Option(
      names = "--selector",
      paramLabel = "PREFIX",
      description = "Only watchers that watch exactly this prefix.")
  private @Nullable String selector;

  @Option(
      names = "--key",
      paramLabel = "KEY",
      description = "Only watchers that watch exactly this fact, such as a ring of a rollout.")
  private @Nullable String key;

  @Option(
      names = "--wait",
      paramLabel = "all|N|P%",
      defaultValue = "all",
      description = "How many watchers must have applied it (default: all).")
  private String need = "all";

  private AppliedQuery query = AppliedQuery.of(1);

  @Override
  protected void prepare() {
    query = Require.valid("--revision", () -> AppliedQuery.of(revision));
    query = query.expecting(expected.toArray(String[]::new));
    if (selector != null) {
      String prefix = KeyText.stored(selector);
      query = Require.valid("--selector", () -> query.selector(Selector.prefix(prefix)));
    }
    Require.notBoth("--key", "--selector", key != null && selector != null);
    if (key != null) {
      String only = KeyText.stored(key);
      query = Require.valid("--key", () -> query.selector(Selector.key(Keys.raw(only))));
    }
    query = Require.valid("--wait", this::enough);
  }

  private AppliedQuery enough() {
    if (need.equals("all")) {
      return query.all();
    }
    Matcher part = PART.matcher(need);
    if (!part.matches()) {
      throw new IllegalArgumentException(
          "expected all, a number such as 3, or a percentage such as 90%, but got '" + need + "'");
    }
    int number = Integer.parseInt(part.group(1));
    return part.group(2).isEmpty() ? query.count(number) : query.percent(number);
  }

  @Override
  protected int run(StoreClient client) throws Exception {
    AppliedReport report = await(client.cluster().awaitApplied(query));
    show(json(report), () -> printTable(report));
    return switch (report.outcome()) {
      case APPLIED -> ExitCode.OK;
      case LAGGING, REFUSED -> ExitCode.REFUSED;
      case INCOMPLETE -> ExitCode.UNAVAILABLE;
    };
  }

  private ObjectNode json(AppliedReport report) {
    ObjectNode document =
        Json.object().put("revision", revision).put("outcome", report.outcome().name());
    ArrayNode watchers = document.putArray("watchers");
    for (Watcher watcher : report.watchers()) {
      ObjectNode each =
          watchers
              .addObject()
              .put("name", watcher.name())
              .put("state", watcher.state().name())
              .put("applied", watcher.applied())
              .put("connected", watcher.connected())
              .put("node", watcher.node())
              .put("incarnation", watcher.incarnation());
      if (watcher.refused() != 0) {
        each.put("refused", watcher.refused()).put("refusal", watcher.refusal());
      }
    }
    ArrayNode unheard = document.putArray("unheardNodes");
    report.unheardNodes().forEach(unheard::add);
    return document;
  }

  private void printTable(AppliedReport report) {
    long applied = report.watchers().stream().filter(it -> it.state() == State.APPLIED).count();
    print(
        String.format(
            Locale.ROOT,
            "revision %d: %s; %d of %d watchers have applied it",
            revision,
            report.outcome().name().toLowerCase(Locale.ROOT),
            applied,
            report.watchers().size()));
    if (!report.unheardNodes().isEmpty()) {
      print("could not query " + String.join(", ", report.unheardNodes()));
    }
    if (report.watchers().isEmpty()) {
      return;
    }
    Table table = new Table("WATCHER", "STATE", "APPLIED", "NODE", "WHY");
    for (Watcher watcher : report.watchers()) {
      table.row(
          watcher.name(),
          watcher.state().name().toLowerCase(Locale.ROOT),
          watcher.applied() == 0 ? "-" : watcher.applied(),
          Table.orDash(watcher.node()),
          why(watcher));
    }
    print(table);
  }

  private String why(Watcher watcher) {
    return switch (watcher.state()) {
      case APPLIED -> "";
      case REFUSED -> "refused " + watcher.refused() + ": " + watcher.refusal();
      case AWAY -> watcher.incarnation() == 0 ? "never connected" : "disconnected";
      case LAGGING -> lag(watcher);
    };
  }

  private String lag(Watcher watcher) {
    if (watcher.applied() == 0) {
      return "has not reported";
    }
    long behind = revision - watcher.applied();
    return Table.count(behind, "revision") + " behind";
  }
}
