// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.stele.cli.CliException;
import dev.stele.cli.Converters.Durations;
import dev.stele.cli.ExitCode;
import dev.stele.cli.PlainArguments;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.Terminal;
import dev.stele.cli.command.FactJson.BodyViews;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table;
import dev.stele.cli.output.Table.Printable;
import dev.stele.client.Fact;
import dev.stele.client.FactChange;
import dev.stele.client.Got;
import dev.stele.client.HistoryOptions;
import dev.stele.client.HistoryPage;
import dev.stele.client.Keys;
import dev.stele.client.LeaseRef;
import dev.stele.client.ListOptions;
import dev.stele.client.Page;
import dev.stele.client.PageToken;
import dev.stele.client.ReadMode;
import dev.stele.client.ResponseInfo;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.error.Reason;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele get}, {@code list} and {@code history}. */
public final class ReadCommands {
  private ReadCommands() {}

  /** {@code stele get}. */
  @Command(
      name = "get",
      header = "Read a fact.",
      description = {
        "The read is linearizable by default: it reflects every write that was"
            + " acknowledged before it.",
        "Exits with code 1 if the fact does not exist, and 3 if no quorum confirms"
            + " the read in time."
      },
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele get desired/prod/web",
        "  stele get desired/prod/web -o json",
        "  stele get desired/prod/web --at 7",
        "  stele get blobs/logo --raw > logo.png",
        "  stele get desired/prod/web --local"
      })
  public static final class GetCommand extends StoreCommand {
    @Parameters(paramLabel = "KEY", description = "kind/name")
    private String key = "";

    @Mixin private ReadOptions read = new ReadOptions();

    @Option(
        names = "--raw",
        description = "Write the body's bytes as they are stored, and nothing else.")
    private boolean raw;

    /** For this terminal. */
    public GetCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected void take(PlainArguments given) {
      super.take(given);
      key = given.word();
      read.take(given);
      raw = given.flag("--raw");
    }

    @Override
    protected void prepare() {
      if (raw && isJson()) {
        throw CliException.badInput("--raw", "cannot be combined with -o json");
      }
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      Got<byte[]> got = await(client.facts().raw().get(Keys.raw(key), read.mode()));
      ResponseInfo info = got.info();
      Fact<byte[]> fact =
          got.fact()
              .orElseThrow(
                  () ->
                      new CliException(
                          Reason.NOT_FOUND, key + " does not exist at " + place(info), "key"));
      if (raw) {
        terminal().out().write(fact.body(), 0, fact.body().length);
        return ExitCode.OK;
      }
      FactJson json = new FactJson(new BodyViews(client));
      if (isJson()) {
        ObjectNode node = json.fact(fact);
        if (read.isLocal()) {
          node.putObject("local")
              .put("node", info.member())
              .put("revision", info.revision())
              .put("ageMillis", info.leaderContactAge().toMillis());
        }
        print(node);
      } else {
        print(Json.write(json.fact(fact).get("body")));
        print(about(fact));
        if (read.isLocal()) {
          print("as of " + place(info));
        }
      }
      return ExitCode.OK;
    }

    private static String about(Fact<byte[]> fact) {
      String lease =
          fact.lease()
              .map(held -> ", bound to " + Printable.of(held.name()) + ":" + held.token())
              .orElse("");
      return "revision "
          + fact.modRevision()
          + ", version "
          + fact.version()
          + ", created at "
          + fact.createRevision()
          + lease
          + (fact.by().isEmpty() ? "" : ", by " + Printable.of(fact.by()));
    }

    private String place(ResponseInfo info) {
      String revision = "revision " + info.revision();
      if (!read.isLocal()) {
        return revision;
      }
      return String.format(
          "%s of node %s, which %s",
          revision, info.member(), Durations.staleness(info.leaderContactAge()));
    }
  }

  /** {@code stele list}. Holds a page at a time, however many facts there are. */
  @Command(
      name = "list",
      header = "List the facts with a key prefix.",
      description = {
        "Lists facts in key order, at one revision. The read is linearizable by"
            + " default. Without PREFIX, lists everything."
      },
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele list desired/prod/",
        "  stele list desired/ --keys-only --limit 20",
        "  stele list config/ --at 120 -o json"
      })
  public static final class ListCommand extends StoreCommand {
    /** What the server puts on a page at most. */
    private static final int PAGE_MAX_FACTS = 1_000;

    @Parameters(
        paramLabel = "PREFIX",
        arity = "0..1",
        description = "A key prefix, such as desired/prod/.")
    private String prefix = "";

    @Mixin private ReadOptions read = new ReadOptions();

    @Option(names = "--limit", paramLabel = "N", description = "The maximum number of facts.")
    private @Nullable Long limit;

    @Option(names = "--keys-only", description = "Omit the bodies.")
    private boolean keysOnly;

    private long shown;

    /** For this terminal. */
    public ListCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected void take(PlainArguments given) {
      super.take(given);
      prefix = given.wordOrNothing();
      read.take(given);
      limit = given.number("--limit");
      keysOnly = given.flag("--keys-only");
    }

    @Override
    protected void prepare() {
      if (limit != null && limit < 1) {
        throw CliException.badInput("--limit", "must be at least 1, but is " + limit);
      }
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      Page<byte[]> page = page(client, Optional.empty());
      FactJson json = new FactJson(new BodyViews(client));
      begin(page);
      while (true) {
        show(page, json);
        shown += page.facts().size();
        boolean full = limit != null && shown >= limit;
        if (terminal().out().checkError()) {
          // Nobody reads on, or nothing can be written: the rest would be read for nothing.
          return ExitCode.OK;
        }
        if (full || page.next().isEmpty()) {
          end(page);
          return ExitCode.OK;
        }
        page = page(client, page.next());
      }
    }

    private Page<byte[]> page(StoreClient client, Optional<PageToken> from) throws Exception {
      long left = limit == null ? PAGE_MAX_FACTS : limit - shown;
      ListOptions options =
          new ListOptions(read.mode(), (int) Math.min(left, PAGE_MAX_FACTS), keysOnly, from);
      Selector selector = prefix.isEmpty() ? Selector.all() : Selector.prefix(prefix);
      return await(client.facts().raw().list(selector, options));
    }

    private void begin(Page<byte[]> page) {
      if (isJson()) {
        terminal().out().print("{\"revision\":" + page.revision() + ",\"facts\":[");
      }
    }

    private void show(Page<byte[]> page, FactJson json) {
      if (isJson()) {
        boolean first = shown == 0;
        for (Fact<byte[]> fact : page.facts()) {
          terminal().out().print((first ? "" : ",") + Json.write(json.fact(fact, !keysOnly)));
          first = false;
        }
        return;
      }
      Table table =
          keysOnly
              ? new Table("KEY", "REVISION", "VERSION", "LEASE")
              : new Table("KEY", "REVISION", "VERSION", "LEASE", "BODY");
      for (Fact<byte[]> fact : page.facts()) {
        String lease = fact.lease().map(ListCommand::text).orElse("-");
        String key = fact.key().text();
        if (keysOnly) {
          table.row(key, fact.modRevision(), fact.version(), lease);
        } else {
          String body = Json.write(json.fact(fact).get("body"));
          table.row(key, fact.modRevision(), fact.version(), lease, body);
        }
      }
      if (!page.facts().isEmpty()) {
        terminal().out().print(table.text());
      }
    }

    private void end(Page<byte[]> page) {
      boolean more = page.next().isPresent();
      if (isJson()) {
        print("],\"more\":" + more + "}");
      } else {
        String facts = shown == 1 ? "1 fact" : shown + " facts";
        print(facts + " at revision " + page.revision() + (more ? ", and there are more" : ""));
      }
    }

    private static String text(LeaseRef lease) {
      return lease.name() + ":" + lease.token();
    }
  }

  /** {@code stele history}. */
  @Command(
      name = "history",
      header = "Show the history of a fact.",
      description =
          "Lists the changes of one key and their authors, newest first, back to the"
              + " compaction revision.",
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele history desired/prod/web",
        "  stele history desired/prod/web --limit 5 -o json"
      })
  public static final class HistoryCommand extends StoreCommand {
    /** What the server puts on a page at most. */
    private static final int PAGE_MAX_CHANGES = 1_000;

    @Parameters(paramLabel = "KEY", description = "kind/name")
    private String key = "";

    @Mixin private ReadOptions read = new ReadOptions();

    @Option(
        names = "--limit",
        paramLabel = "N",
        defaultValue = "100",
        description = "The maximum number of changes, up to 10000 (default: 100).")
    private int limit = 100;

    /** For this terminal. */
    public HistoryCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected void prepare() {
      if (limit < 1 || limit > 10_000) {
        throw CliException.badInput("--limit", "must be between 1 and 10000, but is " + limit);
      }
    }

    @Override
    protected int run(StoreClient client) throws Exception {
      List<FactChange<byte[]>> changes = new ArrayList<>();
      Optional<PageToken> next = Optional.empty();
      do {
        int left = Math.min(limit - changes.size(), PAGE_MAX_CHANGES);
        HistoryOptions options = new HistoryOptions(read.mode(), left, next);
        HistoryPage<byte[]> page = await(client.facts().raw().history(Keys.raw(key), options));
        changes.addAll(page.changes());
        next = page.next();
      } while (next.isPresent() && changes.size() < limit);
      FactJson json = new FactJson(new BodyViews(client));
      if (isJson()) {
        ObjectNode document = Json.object().put("key", key);
        ArrayNode list = document.putArray("changes");
        changes.forEach(change -> list.add(json.change(change)));
        print(document.put("more", next.isPresent()));
      } else {
        terminal().out().print(table(changes, json));
        print(
            changes.size()
                + (changes.size() == 1 ? " change" : " changes")
                + (next.isPresent() ? ", and there are more" : ""));
      }
      return ExitCode.OK;
    }

    private static String table(List<FactChange<byte[]>> changes, FactJson json) {
      if (changes.isEmpty()) {
        return "";
      }
      // A cluster that knows nobody needs no column for names.
      boolean named = changes.stream().anyMatch(change -> !change.by().isEmpty());
      Table table =
          named
              ? new Table("REVISION", "TYPE", "VERSION", "BY", "BODY")
              : new Table("REVISION", "TYPE", "VERSION", "BODY");
      for (FactChange<byte[]> change : changes) {
        List<Object> row = new ArrayList<>();
        row.add(change.revision());
        row.add(change.fact().isPresent() ? "PUT" : "DELETE");
        row.add(change.fact().map(fact -> Long.toString(fact.version())).orElse("-"));
        if (named) {
          row.add(change.by().isEmpty() ? "-" : change.by());
        }
        row.add(change.fact().map(fact -> Json.write(json.fact(fact).get("body"))).orElse("-"));
        table.row(row.toArray());
      }
      return table.text();
    }
  }

  /** How fresh a read must be. */
  static final class ReadOptions {
    @ArgGroup private @Nullable Choice choice;

    /** One of them at most. */
    static final class Choice {
      @Option(
          names = "--at",
          paramLabel = "REVISION",
          description = "Read at this past revision, unless it is compacted.")
      private @Nullable Long at;

      @Option(
          names = "--at-least",
          paramLabel = "REVISION",
          description = "Read from any node, once it has applied this revision.")
      private @Nullable Long atLeast;

      @Option(
          names = "--local",
          description =
              "Read from any node without a quorum check, and report how stale the result"
                  + " may be.")
      private boolean local;
    }

    private void take(PlainArguments given) {
      Choice one = new Choice();
      one.at = given.number("--at");
      one.atLeast = given.number("--at-least");
      one.local = given.flag("--local");
      int chosen = (one.at == null ? 0 : 1) + (one.atLeast == null ? 0 : 1) + (one.local ? 1 : 0);
      given.only(chosen <= 1);
      choice = chosen == 0 ? null : one;
    }

    ReadMode mode() {
      if (choice == null) {
        return ReadMode.linearizable();
      }
      if (choice.at != null) {
        return ReadMode.at(choice.at);
      }
      return choice.atLeast != null ? ReadMode.atLeast(choice.atLeast) : ReadMode.local();
    }

    boolean isLocal() {
      return choice != null && choice.local;
    }
  }
}
