// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import dev.stele.cli.ExitCode;
import dev.stele.cli.Moment;
import dev.stele.cli.command.fact.FactJson.BodyViews;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Printable;
import dev.stele.client.Fact;
import dev.stele.client.StoreClient;
import java.util.Arrays;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.node.StringNode;

/** {@code stele diff}. */
@Command(
    name = "diff",
    header = "Show what changed under a prefix, when, and by whom.",
    description = {
      "Lists each key that differs from the past, with both bodies, and the time and author of its"
          + " last change. 'stele history KEY' shows every change of one key."
    },
    footer = {
      "  stele diff desired/prod/ --since 10m",
      "  stele diff /registry/configmaps/ --since 14:05 --keys-only",
      "  stele diff desired/ --from backup.snapshot -o json"
    })
public final class DiffCommand extends DifferenceCommand {
  @Option(
      names = "--since",
      paramLabel = Moment.LABEL,
      description = "Compare with this revision or time, such as 120, 10m or 14:05.")
  private @Nullable String since;

  @Option(names = "--keys-only", description = "Omit the bodies.")
  private boolean keysOnly;

  @Override
  String pastOption() {
    return "--since";
  }

  @Override
  @Nullable String past() {
    return since;
  }

  @Override
  boolean isPastATarget() {
    return false;
  }

  @Override
  Differences.Bodies bodies() {
    return keysOnly ? Differences.Bodies.NONE : Differences.Bodies.BOTH;
  }

  @Override
  int run(StoreClient client, Comparison comparison) {
    BodyViews bodies = new BodyViews(client);
    if (isJson()) {
      printJson(comparison, bodies);
    } else {
      printText(comparison, bodies);
    }
    printWarnings();
    return ExitCode.OK;
  }

  private static String type(Difference difference) {
    if (!difference.after().exists()) {
      return "deleted";
    }
    return difference.before().exists() ? "updated" : "created";
  }

  private void printText(Comparison comparison, BodyViews bodies) {
    for (Difference difference : comparison.differences().list()) {
      long revision = difference.after().revision();
      String by = difference.after().by();
      print(
          Printable.of(
              type(difference)
                  + " "
                  + comparison.scope().visible(difference.key())
                  + "  revision "
                  + (revision == 0 ? "unknown" : Long.toString(revision))
                  + ", time "
                  + Moment.show(difference.after().time())
                  + (by.isEmpty() ? "" : ", by " + by)
                  + difference
                      .between()
                      .map(other -> "; changed in between " + other.origin())
                      .orElse("")
                  + difference
                      .later()
                      .map(later -> "; changed again at revision " + later.revision())
                      .orElse("")));
      if (!keysOnly) {
        printBodies(difference, bodies);
      }
    }
    int count = comparison.differences().list().size();
    print(
        String.format(
            Locale.ROOT,
            "%,d %s between %s and revision %d",
            count,
            count == 1 ? "key differs" : "keys differ",
            comparison.describePast(),
            comparison.through()));
  }

  private void printBodies(Difference difference, BodyViews bodies) {
    Optional<Fact<byte[]>> before = difference.before().fact(difference.key(), true);
    Optional<Fact<byte[]>> after = difference.after().fact(difference.key(), true);
    // The values do not show a change of the content type, or of the white space in JSON.
    boolean looksSame =
        before.map(bodies::readable).equals(after.map(bodies::readable))
            && before.isPresent()
            && !Arrays.equals(before.get().body(), after.orElseThrow().body());
    Function<Fact<byte[]>, String> body =
        fact -> looksSame ? exact(fact, bodies) : Json.write(bodies.readable(fact));
    before.ifPresent(fact -> print("  - " + Printable.of(body.apply(fact) + lease(fact))));
    after.ifPresent(fact -> print("  + " + Printable.of(body.apply(fact) + lease(fact))));
  }

  private static String exact(Fact<byte[]> fact, BodyViews bodies) {
    String type = FactValues.contentType(fact);
    return FactValues.text(FactValues.of(fact))
        .map(text -> Json.write(StringNode.valueOf(text)) + (type.isEmpty() ? "" : "  as " + type))
        .orElseGet(() -> Json.write(bodies.of(fact)));
  }

  private static String lease(Fact<byte[]> fact) {
    return fact.lease().map(held -> "  bound to " + held.name() + ":" + held.token()).orElse("");
  }

  /** Streams the array, whose tree could be several times the size of the differences. */
  private void printJson(Comparison comparison, BodyViews bodies) {
    FactJson facts = new FactJson(bodies);
    terminal()
        .out()
        .print(
            "{\"since\":"
                + comparison.past().revision()
                + ",\"revision\":"
                + comparison.through()
                + ",\"changes\":[");
    String comma = "";
    for (Difference difference : comparison.differences().list()) {
      ObjectNode change =
          Json.object()
              .put("key", comparison.scope().shown(difference.key()))
              .put("type", type(difference));
      if (difference.after().revision() > 0) {
        change.put("revision", difference.after().revision());
      }
      FactJson.origin(difference.after().by(), difference.after().time(), change);
      difference.between().ifPresent(other -> change.put("betweenRevision", other.revision()));
      difference.later().ifPresent(later -> change.put("laterRevision", later.revision()));
      difference
          .before()
          .fact(difference.key(), !keysOnly)
          .ifPresent(fact -> change.set("before", facts.fact(fact, !keysOnly)));
      difference
          .after()
          .fact(difference.key(), !keysOnly)
          .ifPresent(fact -> change.set("after", facts.fact(fact, !keysOnly)));
      terminal().out().print(comma + Json.write(change));
      comma = ",";
    }
    print("]}");
  }
}
