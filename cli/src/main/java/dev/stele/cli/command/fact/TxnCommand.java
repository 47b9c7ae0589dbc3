// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.stele.cli.CliException;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.auth.AccessWarning;
import dev.stele.cli.auth.AccessWarnings;
import dev.stele.cli.auth.PermissionEdits;
import dev.stele.cli.command.Inputs;
import dev.stele.cli.command.fact.FactJson.BodyViews;
import dev.stele.cli.output.BodyFormat;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Printable;
import dev.stele.client.Compare;
import dev.stele.client.Compare.Relation;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Facts;
import dev.stele.client.Got;
import dev.stele.client.Keys;
import dev.stele.client.LeaseRef;
import dev.stele.client.Operation;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.Txn;
import dev.stele.client.TxnResult;
import dev.stele.client.error.Reason;
import dev.stele.client.internal.facts.Bindings;
import dev.stele.server.api.text.KeyText;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele txn}. */
@Command(
    name = "txn",
    header = "Run a transaction.",
    description = {
      "Evaluates the compares, then runs one of two branches, atomically. If a compare does not hold, the else branch runs and 'succeeded' is false. Without an else branch, the exit code is then 1.",
      "",
      "The file is JSON with 'compares', 'then', 'else' and 'guards', each of them optional:",
      "  compare    {\"key\": KEY, \"relation\": EQUAL|NOT_EQUAL|GREATER|LESS, and one of",
      "             \"exists\", \"createRevision\", \"modRevision\", \"version\", \"body\","
          + " \"leaseToken\"}",
      "             the default relation is EQUAL; bodies are compared by value,"
          + " regardless of",
      "             their formatting",
      "  operation  {\"put\": {\"key\": KEY, \"body\": …, \"lease\": {\"name\": …, \"token\": …}}}",
      "             {\"delete\": {\"key\": KEY}} or {\"delete\": {\"prefix\": PREFIX}}",
      "             {\"get\": {\"key\": KEY}}",
      "             {\"list\": {\"prefix\": PREFIX, \"limit\": N, \"keysOnly\": true}}",
      "             a body has the form that 'get -o json' shows; for exact bytes, a put takes",
      "             \"text\" or \"base64\" instead",
      "             a put replaces the whole body; the fact stays bound to its lease, unless",
      "             \"lease\" is another one or null; a config keeps its content type, unless",
      "             the body has one",
      "  guard      {\"name\": LEASE, \"token\": TOKEN}",
      "The limits are 128 compares, 128 operations per branch and 512 KiB. A branch can"
          + " write each key only once."
    },
    footer = {
      "  stele txn --file - <<'END'",
      "  {",
      "    \"compares\": [{\"key\": \"desired/prod/api\", \"exists\": false}],",
      "    \"then\": [",
      "      {\"put\": {\"key\": \"desired/prod/api\", \"body\": {\"replicas\": 5}}},",
      "      {\"delete\": {\"key\": \"rollout/prod/api\"}}",
      "    ]",
      "  }",
      "  END"
    })
public final class TxnCommand extends StoreCommand {
  @Option(
      names = "--file",
      paramLabel = "FILE",
      required = true,
      description = "A file with the transaction, or - for standard input.")
  private String file = "";

  @Mixin private AccessWarnings access = new AccessWarnings();

  private String text = "";
  private TxnFile txn = new TxnFile(List.of(), List.of(), List.of(), List.of());

  @Override
  protected void prepare() {
    text = Inputs.read(terminal(), "--file", file);
    txn = TxnFile.parse(text);
    if (txn.equals(new TxnFile(List.of(), List.of(), List.of(), List.of()))) {
      throw CliException.badInput("--file", "the transaction has no compare, operation or guard");
    }
  }

  @Override
  protected int run(StoreClient client) throws Exception {
    txn =
        TxnFile.parse(
            text,
            new KindPolicies(client, this::warnInText)::isBytes,
            key -> binding(client.facts(), key),
            key -> Overwrite.read(client.facts(), key).join().flatMap(Got::fact));
    for (Operation step : Stream.concat(txn.then().stream(), txn.orElse().stream()).toList()) {
      if (step instanceof Operation.DeleteAll(Selector.Prefix(String prefix))) {
        ScopeOptions.refusePattern(client, prefix);
      }
    }
    List<AccessWarning> ofThen = PermissionEdits.warnings(client, storeOptions(), txn.then());
    List<AccessWarning> ofElse = PermissionEdits.warnings(client, storeOptions(), txn.orElse());
    // Either branch may run, so --strict needs both to be free of warnings.
    access.check(ofThen.isEmpty() ? ofElse : ofThen);
    TxnResult result = await(new TxnRun(client.facts(), txn, this::warnInText).run());
    access.check(result.succeeded() ? ofThen : ofElse);
    ObjectNode document = new FactJson(new BodyViews(client)).txn(result, withBodies(result));
    access.report(terminal(), document);
    if (isJson()) {
      print(document);
    } else {
      String branch = result.succeeded() ? "the compares held" : "a compare did not hold";
      print("revision " + result.revision() + ", " + branch);
      for (JsonNode step : document.get("results")) {
        print("  " + Json.write(step));
      }
    }
    if (!result.succeeded() && txn.orElse().isEmpty()) {
      terminal().out().flush();
      throw new CliException(
          Reason.COMPARE_FAILED, "a compare did not hold, and there is no else branch", null);
    }
    return access.exitCode();
  }

  /** The lease to which a key is bound, with its current token. */
  private Optional<LeaseRef> binding(Facts facts, FactKey<byte[]> key) {
    // Such a put only creates the fact, so it needs no right to the lease of an existing one.
    if (txn.orElse().isEmpty() && txn.compares().contains(Compare.absent(key))) {
      return Optional.empty();
    }
    return Overwrite.read(facts, key)
        .join()
        .flatMap(Got::fact)
        .flatMap(Fact::lease)
        .map(bound -> Bindings.current(facts::get, bound).exceptionally(_ -> bound).join());
  }

  interface Bound extends Function<FactKey<byte[]>, Optional<LeaseRef>> {}

  interface Stored extends Function<FactKey<byte[]>, Optional<Fact<byte[]>>> {}

  /** Per step: false where the file asked for keys only. */
  private List<Boolean> withBodies(TxnResult result) {
    return (result.succeeded() ? txn.then() : txn.orElse())
        .stream()
            .map(step -> !(step instanceof Operation.ListFacts list && list.keysOnly()))
            .toList();
  }

  /**
   * A transaction as it is written in a file.
   *
   * @param compares all must hold for {@code then} to run
   * @param then steps when they hold
   * @param orElse steps when one does not
   * @param guards leases that must be held
   */
  record TxnFile(
      List<Compare> compares, List<Operation> then, List<Operation> orElse, List<LeaseRef> guards) {
    private static final Set<String> TARGETS =
        Set.of("exists", "createRevision", "modRevision", "version", "body", "leaseToken");

    /**
     * Reads one.
     *
     * @throws CliException that names the path of what is wrong, as in {@code then[0].put.body}
     */
    static TxnFile parse(String text) {
      return parse(text, _ -> false, _ -> Optional.empty(), _ -> Optional.empty());
    }

    /** The same, given which kinds are of type bytes, and each key's lease and stored fact. */
    static TxnFile parse(String text, Predicate<String> isBytes, Bound bound, Stored old) {
      JsonNode root;
      try {
        root = Json.read(text);
      } catch (JacksonException notJson) {
        throw CliException.badInput("--file", Json.problem(notJson));
      }
      JsonPath document = JsonPath.root(root);
      document.only(Set.of("compares", "then", "else", "guards"));
      return new TxnFile(
          document.items("compares").stream().map(item -> compare(item, isBytes)).toList(),
          document.items("then").stream()
              .map(item -> operation(item, isBytes, bound, old))
              .toList(),
          document.items("else").stream()
              .map(item -> operation(item, isBytes, bound, old))
              .toList(),
          document.items("guards").stream().map(TxnFile::lease).toList());
    }

    private static Compare compare(JsonPath compare, Predicate<String> isBytes) {
      FactKey<byte[]> key = Keys.raw(stored(compare.required("key")));
      Relation relation =
          compare
              .optional("relation")
              .map(path -> path.oneOf(Relation.class))
              .orElse(Relation.EQUAL);
      JsonPath target = compare.exactlyOne(TARGETS, Set.of("key", "relation"));
      return switch (target.name()) {
        case "exists" -> exists(key, relation, target);
        case "createRevision" -> Compare.createRevision(key, relation, target.number());
        case "modRevision" -> Compare.modRevision(key, relation, target.number());
        case "version" -> Compare.version(key, relation, target.number());
        case "leaseToken" -> Compare.leaseToken(key, relation, target.number());
        default -> Compare.body(key, relation, body(compare.required("key"), target, isBytes));
      };
    }

    private static Compare exists(FactKey<byte[]> key, Relation relation, JsonPath target) {
      if (relation == Relation.GREATER || relation == Relation.LESS) {
        throw target.wrong("supports only EQUAL and NOT_EQUAL");
      }
      return new Compare(key, relation, new Compare.Exists(target.flag()));
    }

    private static Operation operation(
        JsonPath step, Predicate<String> isBytes, Bound bound, Stored old) {
      JsonPath operation = step.exactlyOne(Set.of("put", "delete", "get", "list"), Set.of());
      return switch (operation.name()) {
        case "put" -> put(operation, isBytes, bound, old);
        case "delete" -> delete(operation);
        case "get" -> {
          operation.only(Set.of("key"));
          yield Operation.get(Keys.raw(stored(operation.required("key"))));
        }
        default -> list(operation);
      };
    }

    private static Operation put(JsonPath put, Predicate<String> isBytes, Bound bound, Stored old) {
      put.only(Set.of("key", "body", "text", "base64", "lease"));
      FactKey<byte[]> key = Keys.raw(stored(put.required("key")));
      JsonPath field =
          BodyFields.NAMES.stream().anyMatch(put.node()::has)
              ? put.exactlyOne(BodyFields.NAMES, Set.of("key", "lease"))
              : put.required("body");
      byte[] given = body(put.required("key"), field, isBytes);
      byte[] body =
          BodyFields.document(key.text(), field)
              .flatMap(_ -> old.apply(key))
              .map(config -> Overwrite.config(config, given, ""))
              .orElse(given);
      Optional<LeaseRef> binding =
          put.node().has("lease")
              ? put.optional("lease").filter(it -> !it.node().isNull()).map(TxnFile::lease)
              : bound.apply(key);
      return binding
          .map(lease -> Operation.put(key, body, lease))
          .orElseGet(() ->
              put.node().has("lease") ? Operation.putUnbound(key, body) : Operation.put(key, body));
    }

    private static Operation delete(JsonPath delete) {
      JsonPath target = delete.exactlyOne(Set.of("key", "prefix"), Set.of());
      if (target.name().equals("prefix") && target.text().equals("/")) {
        throw target.wrong("'/' may come from an unset variable; if you mean it, write etcd:/");
      }
      return target.name().equals("key")
          ? Operation.delete(Keys.raw(stored(target)))
          : Operation.deleteAll(Selector.prefix(stored(target)));
    }

    private static Operation list(JsonPath list) {
      list.only(Set.of("prefix", "limit", "keysOnly"));
      long limit = list.optional("limit").map(JsonPath::number).orElse(0L);
      if (limit > Integer.MAX_VALUE) {
        throw list.required("limit").wrong("is too large");
      }
      boolean keysOnly = list.optional("keysOnly").map(JsonPath::flag).orElse(false);
      Selector selector = Selector.prefix(stored(list.required("prefix")));
      return Operation.list(selector, (int) limit, keysOnly);
    }

    private static String stored(JsonPath key) {
      if (!UTF_8.newEncoder().canEncode(key.text())) {
        throw key.wrong("has an unpaired surrogate");
      }
      return KeyText.stored(key.text());
    }

    private static LeaseRef lease(JsonPath lease) {
      lease.only(Set.of("name", "token"));
      return new LeaseRef(lease.required("name").text(), lease.required("token").number());
    }

    private static byte[] body(JsonPath key, JsonPath body, Predicate<String> isBytes) {
      return BodyFields.bytes(key.text(), body, isBytes);
    }
  }

  /**
   * Runs a transaction that compares bodies by meaning. The store compares bytes, which every
   * client relies on, and keeps JSON as written, so different whitespace or field order makes a
   * different body. This class therefore reads and compares the bodies itself. A branch runs only
   * if each fact that decided it still has the revision that was read. Otherwise the transaction is
   * retried.
   */
  static final class TxnRun {
    static final int TRIES = 100;

    private final Facts facts;
    private final TxnFile txn;
    private final List<Compare> bodies;
    private final List<Compare> others;
    private final Consumer<String> warnings;

    TxnRun(Facts facts, TxnFile txn, Consumer<String> warnings) {
      this.facts = facts;
      this.warnings = warnings;
      this.txn = txn;
      this.bodies = txn.compares().stream().filter(TxnRun::isOfBodies).toList();
      this.others = txn.compares().stream().filter(compare -> !isOfBodies(compare)).toList();
    }

    /** Only the store can decide which body is greater. */
    private static boolean isOfBodies(Compare compare) {
      return compare.target() instanceof Compare.Body
          && (compare.relation() == Relation.EQUAL || compare.relation() == Relation.NOT_EQUAL);
    }

    /** The result of comparing a body, and the condition that the body is unchanged. */
    private record BodyCheck(boolean holds, Compare unchanged) {}

    CompletableFuture<TxnResult> run() {
      return bodies.isEmpty() ? commit(others, txn.then(), txn.orElse()) : run(TRIES);
    }

    private CompletableFuture<TxnResult> run(int tries) {
      if (tries == 0) {
        return CompletableFuture.failedFuture(
            new CliException(
                Reason.OVERLOADED, "the compared facts kept changing concurrently", null));
      }
      List<CompletableFuture<BodyCheck>> reads = bodies.stream().map(this::check).toList();
      return CompletableFuture.allOf(reads.toArray(CompletableFuture[]::new))
          .thenCompose(all -> decide(reads.stream().map(CompletableFuture::join).toList()))
          .thenCompose(
              done -> done.map(CompletableFuture::completedFuture).orElseGet(() -> run(tries - 1)));
    }

    private CompletableFuture<BodyCheck> check(Compare compare) {
      byte[] wanted = ((Compare.Body) compare.target()).bytes();
      return facts
          .get(Keys.raw(compare.key().text()))
          .thenApply(got -> {
            Optional<Fact<byte[]>> fact = got.fact();
            boolean same =
                fact.isPresent()
                    && BodyFormat.isSame(
                        BodyFormat.kindOf(compare.key().text()), fact.get().body(), wanted);
            fact.ifPresent(found -> warnIfOnlyQuotesDiffer(found, wanted));
            long revision = fact.map(Fact::modRevision).orElse(0L);
            return new BodyCheck(
                same == (compare.relation() == Relation.EQUAL),
                Compare.modRevision(compare.key(), Relation.EQUAL, revision));
          });
    }

    /** After 'put KEY hello', the body "hello" looks equal, but has quotes. */
    private void warnIfOnlyQuotesDiffer(Fact<byte[]> fact, byte[] wanted) {
      String key = fact.key().text();
      Optional<String> text = FactValues.json(wanted).flatMap(JsonNode::stringValueOpt);
      if (text.isPresent() && text.equals(FactValues.text(fact.body()))) {
        warnings.accept(
            Printable.of(
                "the value of %s is not a JSON string; to match it, write \"body\": %s"
                    .formatted(
                        KeyText.shown(key),
                        Json.write(BodyFormat.decode(BodyFormat.kindOf(key), fact.body())))));
      }
    }

    /** Empty when a fact has changed since it was read. */
    private CompletableFuture<Optional<TxnResult>> decide(List<BodyCheck> seen) {
      Optional<BodyCheck> broken = seen.stream().filter(body -> !body.holds()).findFirst();
      if (broken.isPresent()) {
        return commit(List.of(broken.get().unchanged()), txn.orElse(), List.of())
            .thenApply(
                result -> result.succeeded() ? Optional.of(otherwise(result)) : Optional.empty());
      }
      List<Compare> all = new ArrayList<>(others);
      seen.forEach(body -> all.add(body.unchanged()));
      return commit(all, txn.then(), List.of())
          .thenCompose(result -> {
            if (result.succeeded()) {
              return CompletableFuture.completedFuture(Optional.of(result));
            }
            // If one of the others does not hold, the bodies don't matter.
            return others.isEmpty()
                ? CompletableFuture.completedFuture(Optional.empty())
                : commit(others, List.of(), txn.orElse())
                    .thenApply(last -> last.succeeded() ? Optional.empty() : Optional.of(last));
          });
    }

    /** The else branch ran because its condition held. */
    private static TxnResult otherwise(TxnResult ran) {
      return new TxnResult(ran.revision(), false, ran.results(), ran.duplicate(), ran.info());
    }

    private CompletableFuture<TxnResult> commit(
        List<Compare> compares, List<Operation> then, List<Operation> orElse) {
      Txn draft = facts.txn().when(compares.toArray(Compare[]::new));
      return draft
          .then(then.toArray(Operation[]::new))
          .orElse(orElse.toArray(Operation[]::new))
          .guardedBy(txn.guards())
          .commit();
    }
  }
}
