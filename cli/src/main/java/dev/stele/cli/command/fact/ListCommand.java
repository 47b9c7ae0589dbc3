// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.Require;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.command.fact.FactJson.BodyViews;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Printable;
import dev.stele.cli.output.Table;
import dev.stele.client.Fact;
import dev.stele.client.Page;
import dev.stele.client.PageOptions;
import dev.stele.client.PageToken;
import dev.stele.client.ReadMode;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.UndecidedFact;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele list}. Holds a page at a time, however many facts there are. */
@Command(
    name = "list",
    header = "List the facts with a key prefix.",
    description = {
      "Lists facts in key order, at one revision. The read is linearizable by"
          + " default. Without PREFIX, lists everything.",
      "With --where, exits with code 2 if nothing matches because no value has a field."
          + " If the field is optional, add --where 'FIELD exists'."
    },
    footer = {
      "  stele list desired/prod/",
      "  stele list desired/ --where paused=true",
      "  stele list desired/ --keys-only --limit 20",
      "  stele list config/ --at 120 -o json"
    })
public final class ListCommand extends StoreCommand {
  /** The server's maximum page size. */
  private static final int PAGE_MAX_FACTS = 1_000;

  @Parameters(
      paramLabel = "PREFIX",
      arity = "0..1",
      description = "A key prefix, such as desired/prod/.")
  private String prefix = "";

  @Mixin private EtcdOption etcd = new EtcdOption();

  @Mixin private ReadOptions read = new ReadOptions();

  @Option(names = "--limit", paramLabel = "N", description = "The maximum number of facts.")
  private @Nullable Long limit;

  @Option(names = "--keys-only", description = "Omit the bodies.")
  private boolean keysOnly;

  @Option(
      names = "--value",
      description = "Show plain keys and values, instead of wrappers with base64.")
  private boolean value;

  @Mixin private WhereOption where = new WhereOption();

  private long undecided;
  private long decided;

  /** The filter's fields that no value has had, probably because of a typo. */
  private final List<String> absentFields = new ArrayList<>();

  private long shown;

  @Override
  protected void prepare() {
    Require.atLeast("--limit", limit, 1);
    where.prepare();
  }

  @Override
  protected int run(StoreClient client) throws Exception {
    ReadMode mode = read.mode(client, terminal());
    Page<byte[]> page = page(client, mode, Optional.empty());
    FactJson json = new FactJson(new BodyViews(client));
    if (page.facts().isEmpty() && page.decided() == 0 && page.undecided().isEmpty()) {
      ScopeOptions.refusePattern(prefix);
      if (etcd.prefix(prefix).doubt().isPresent()) {
        ScopeOptions.requireKind(client, etcd.prefix(prefix));
      }
    }
    absentFields.addAll(page.absentFields());
    while (true) {
      noteVerdicts(page);
      List<Fact<byte[]>> found = page.facts();
      int taken = (int) Math.min(found.size(), limit == null ? Long.MAX_VALUE : limit - shown);
      if (shown == 0 && taken > 0) {
        begin(page);
      }
      show(found.subList(0, taken), json);
      shown += taken;
      // With a filter, only another match shows that there are more.
      boolean more =
          taken < found.size()
              || (where.filter().isAll()
                  && limit != null
                  && shown >= limit
                  && page.next().isPresent());
      if (terminal().out().checkError()) {
        // The reader is gone or the output failed, so fetching the rest is pointless.
        return ExitCode.OK;
      }
      if (more || page.next().isEmpty()) {
        end(page, more);
        return ExitCode.OK;
      }
      page = page(client, mode, page.next());
    }
  }

  private void noteVerdicts(Page<byte[]> page) {
    decided += page.decided();
    absentFields.retainAll(page.absentFields());
    for (UndecidedFact fact : page.undecided()) {
      undecided++;
      note(WhereOption.skipped(etcd.prefix(prefix).visible(fact.key()), fact.problem()));
    }
  }

  /** An empty result must not hide a misspelled field. */
  private void checkFields() {
    for (String field : absentFields) {
      if (decided == 0 || where.isOptional(field)) {
        continue;
      }
      String problem = "no value has the field " + Printable.of(field);
      if (undecided == 0 && where.needsValue(field)) {
        throw CliException.badInput("--where", problem)
            .withAdvice(
                "Nothing was changed. Correct the field. If it is optional, add --where '"
                    + Printable.of(field)
                    + " exists'.");
      }
      note("warning: " + problem);
    }
  }

  private Page<byte[]> page(StoreClient client, ReadMode mode, Optional<PageToken> from)
      throws Exception {
    boolean isFiltered = !where.filter().isAll();
    long left = limit == null || isFiltered ? PAGE_MAX_FACTS : limit - shown;
    PageOptions options =
        new PageOptions(mode, (int) Math.min(left, PAGE_MAX_FACTS), keysOnly, from);
    if (isFiltered) {
      // The page lists the undecided facts too.
      options = options.where(where.filter()).onUndecided(_ -> {});
    }
    Selector selector = etcd.prefix(prefix).selector();
    return await(client.facts().raw().page(selector, options));
  }

  private void begin(Page<byte[]> page) {
    if (isJson()) {
      terminal().out().print("{\"revision\":" + page.revision() + ",\"facts\":[");
    }
  }

  private void show(List<Fact<byte[]>> facts, FactJson json) {
    if (isJson()) {
      boolean first = shown == 0;
      for (Fact<byte[]> fact : facts) {
        terminal().out().print((first ? "" : ",") + Json.write(document(fact, json)));
        first = false;
      }
      return;
    }
    KeyScope scope = etcd.prefix(prefix);
    Table table = new Table("KEY", "REVISION", "VERSION", "LEASE", "BODY");
    for (Fact<byte[]> fact : facts) {
      String lease = fact.lease().map(held -> held.name() + ":" + held.token()).orElse("-");
      String body =
          keysOnly
              ? ""
              : Json.write(
                  value || scope.isEtcd() ? FactValues.shown(fact) : json.fact(fact).get("body"));
      table.row(scope.visible(fact.key()), fact.modRevision(), fact.version(), lease, body);
    }
    if (!facts.isEmpty()) {
      print(keysOnly ? table.without("BODY") : table);
    }
  }

  /** A value is not named body, because 'stele import' could not tell text from a JSON string. */
  private ObjectNode document(Fact<byte[]> fact, FactJson json) {
    if (!value) {
      return json.fact(fact, !keysOnly);
    }
    ObjectNode plain = json.fact(fact, false).put("key", etcd.prefix(prefix).shown(fact.key()));
    return keysOnly ? plain : plain.set("value", FactValues.shown(fact));
  }

  private void end(Page<byte[]> page, boolean more) {
    if (page.next().isEmpty()) {
      checkFields();
    }
    if (shown == 0) {
      begin(page);
    }
    if (isJson()) {
      String skipped = undecided == 0 ? "" : ",\"unreadable\":" + undecided;
      print("],\"more\":" + more + skipped + "}");
    } else {
      String facts = Table.count(shown, "fact");
      print(facts + " at revision " + page.revision() + (more ? ", and there are more" : ""));
      if (shown == 0) {
        etcd.prefix(prefix).doubt().ifPresent(this::note);
      }
    }
  }
}
