// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import dev.stele.cli.CliException;
import dev.stele.cli.command.fact.FactLines.Line;
import dev.stele.cli.command.fact.FactLines.Source;
import dev.stele.cli.command.fact.WriteBatches.Write;
import dev.stele.cli.output.BodyFormat;
import dev.stele.cli.output.FactProgress;
import dev.stele.cli.output.Printable;
import dev.stele.client.Fact;
import dev.stele.client.Keys;
import dev.stele.client.LeaseRef;
import dev.stele.client.Page;
import dev.stele.client.PageOptions;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.error.Reason;
import dev.stele.client.error.RefusedException;
import dev.stele.client.error.SteleException;
import dev.stele.client.internal.life.LifeRecords;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.Kinds;
import dev.stele.server.api.text.KeyText;
import dev.stele.server.core.model.Limits;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** What an import would do to each fact of a file. No values are kept in memory. */
final class ImportPlan {
  private static final int READS_IN_FLIGHT = 128;
  private static final String POLICY = "kind/";
  private static final Step SKIPPED = new Step(Action.SKIP, 0, Optional.empty(), null);

  private final StoreClient client;
  private final Path file;
  private final ImportKeys keys;
  private final Losses accepted;
  private final KindPolicies policies;
  private final Map<String, KindPolicy> newPolicies = new HashMap<>();
  private final Map<String, Step> steps = new LinkedHashMap<>();
  private @Nullable Line firstLeftOut;
  private boolean hasConsulKeys;
  private long checked;

  /** What happens to a fact. */
  enum Action {
    CREATE,
    UPDATE,
    UNCHANGED,
    /** Only the holder of a lease, or a controller, may change it. */
    SKIP;

    boolean writes() {
      return this == CREATE || this == UPDATE;
    }
  }

  /** What the user has agreed to leave behind. */
  record Losses(boolean leased, boolean flags) {}

  /** Receives a fact of the file, with the key to write. */
  interface Visitor {
    void visit(String key, Line line) throws Exception;
  }

  /**
   * The decision for a key, and what its write must keep of the stored fact.
   *
   * @param revision of the stored fact; 0 if there is none
   * @param emptied a stored config without its document
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Step(
      Action action, long revision, Optional<LeaseRef> lease, byte @Nullable [] emptied) {}

  private record Read(String key, Line line, CompletableFuture<Optional<Fact<byte[]>>> stored) {}

  ImportPlan(
      StoreClient client, Path file, ImportKeys keys, Losses accepted, Consumer<String> warnings) {
    this.client = client;
    this.file = file;
    this.keys = keys;
    this.accepted = accepted;
    this.policies = new KindPolicies(client, warnings);
  }

  /** In the order of the file. */
  Stream<String> keys() {
    return steps.keySet().stream();
  }

  Action action(String key) {
    return steps.getOrDefault(key, SKIPPED).action();
  }

  long count(Action action) {
    return steps.values().stream().filter(step -> step.action() == action).count();
  }

  boolean hasConsulKeys() {
    return hasConsulKeys;
  }

  /** Visits the selected facts. */
  void forEach(Visitor visitor) throws Exception {
    FactLines.read(
        file,
        line -> {
          if (!keys.takes(line)) {
            firstLeftOut = Objects.requireNonNullElse(firstLeftOut, line);
          } else if (!line.isFolder()) {
            visitor.visit(line.isLease() ? line.key() : keys.target(line), line);
          }
        });
  }

  /** Writes only if the fact is still the one that was compared. */
  Write put(String key, Line line) {
    Step step = steps.getOrDefault(key, SKIPPED);
    return new Write(
        line.place(),
        Keys.raw(key),
        body(key, line, step.emptied()),
        OptionalLong.of(step.revision()),
        step.lease());
  }

  /** The fact's value, if the line gives that instead of the whole body. */
  private Optional<byte[]> value(String key, Line line) {
    if (line.source().isForeign()) {
      return Optional.of(BodyFields.base64(line.body()));
    }
    Optional<byte[]> document = BodyFields.document(line.key(), line.body());
    return document.isPresent() || BodyFormat.kindOf(key).equals(BodyFormat.kindOf(line.key()))
        ? document
        : Optional.of(FactValues.of(line.key(), line.bytes(policies::isBytes)));
  }

  /** A config that is given as a value keeps the content type of {@code old}. */
  private byte[] body(String key, Line line, byte @Nullable [] old) {
    byte[] value = value(key, line).orElse(null);
    if (value == null) {
      return line.bytes(policies::isBytes);
    }
    if (old != null) {
      return FactValues.replace(key, old, value, line.place());
    }
    try {
      // The types that a name's extension gives are for UTF-8.
      String name = FactValues.text(value).isPresent() ? key : "-";
      return FactValues.toBody(key, value, line.place(), name);
    } catch (CliException unfit) {
      throw line.body().wrong(String.valueOf(unfit.getMessage()));
    }
  }

  /** Checks the whole file and compares it with the store. Changes nothing. */
  void make(FactProgress progress) throws Exception {
    forEach(this::note);
    if (steps.isEmpty()) {
      throw nothingToImport();
    }
    WriteCheck checks = new WriteCheck(client);
    newPolicies.forEach(checks::expect);
    Set<String> vacant = vacantKinds();
    Deque<Read> reads = new ArrayDeque<>();
    forEach((key, line) -> {
      if (!line.isLease() && !(line.leased() && accepted.leased())) {
        reads.add(
            vacant.contains(BodyFormat.kindOf(key))
                ? new Read(key, line, CompletableFuture.completedFuture(Optional.empty()))
                : read(key, line));
      }
      if (reads.size() == READS_IN_FLIGHT) {
        compare(reads.remove(), checks, progress);
      }
    });
    while (!reads.isEmpty()) {
      compare(reads.remove(), checks, progress);
    }
    checks.flush();
  }

  /** The kinds for which one list shows that none of the file's keys exists. */
  private Set<String> vacantKinds() {
    Map<String, String> prefixes = new HashMap<>();
    for (String key : steps.keySet()) {
      prefixes.merge(BodyFormat.kindOf(key), parent(key), ImportPlan::commonParent);
    }
    prefixes.values().removeIf(prefix -> prefix.isEmpty() || !isVacant(prefix));
    return prefixes.keySet();
  }

  private static String parent(String key) {
    return key.substring(0, key.lastIndexOf('/', key.length() - 2) + 1);
  }

  private static String commonParent(String one, String other) {
    return other.startsWith(one) ? one : commonParent(parent(one), other);
  }

  private boolean isVacant(String prefix) {
    PageOptions first = PageOptions.defaults().withoutBodies().limit(1);
    try {
      Page<byte[]> page = client.facts().raw().page(Selector.prefix(prefix), first).join();
      return page.facts().isEmpty() && page.next().isEmpty();
    } catch (CompletionException failed) {
      // The caller may be allowed to read only the file's keys. Their gets report any other cause.
      if (failed.getCause() instanceof RefusedException) {
        return false;
      }
      throw failed;
    }
  }

  /** Compares a fact again, after another writer has changed it. */
  void decideAgain(String key, Line line) {
    steps.put(key, step(read(key, line)));
  }

  private CliException nothingToImport() {
    if (firstLeftOut == null) {
      return CliException.badInput("FILE", "the input has no keys")
          .withAdvice(
              "Nothing was changed. Check the command that wrote the input, and its prefix.");
    }
    return CliException.badInput(
            "--prefix",
            "no key of the input starts with '%s'; its first key is %s"
                .formatted(Printable.of(keys.prefix()), ImportKeys.shown(firstLeftOut)))
        .withAdvice(
            "Nothing was changed. --prefix selects keys, and --to gives them a new prefix.");
  }

  private void note(String key, Line line) {
    if (steps.put(key, SKIPPED) != null) {
      throw CliException.badInput(
          line.place(),
          line.place()
              + ": the key "
              + Printable.of(KeyText.shown(key))
              + " occurs twice; remove one");
    }
    hasConsulKeys |= line.source().isConsul();
    if (line.source() == Source.CONSUL_WITH_FLAGS && !accepted.flags()) {
      throw loss(line, "has Consul flags, which Stele does not store")
          .withAdvice("Nothing was changed. Add --drop-flags to import the values without them.");
    }
    if (!line.leased() && key.startsWith(POLICY)) {
      notePolicy(key, line);
    }
  }

  private static CliException loss(Line line, String what) {
    return CliException.badInput(line.place(), about(line, what));
  }

  private static String about(Line line, String what) {
    return line.place() + ": " + ImportKeys.shown(line) + " " + what;
  }

  private void notePolicy(String key, Line line) {
    byte[] body = body(key, line, null);
    String kind = key.substring(POLICY.length());
    KindPolicy policy;
    try {
      policy = Kinds.KIND.codec().decode(body);
    } catch (IllegalArgumentException | SteleException malformed) {
      throw line.body().wrong("is not a policy: " + malformed.getMessage());
    }
    policies.expect(kind, policy);
    if (!Arrays.equals(body, stored(read(key, line)).map(Fact::body).orElse(null))) {
      newPolicies.put(kind, policy);
    }
  }

  private Read read(String key, Line line) {
    return new Read(key, line, client.facts().get(Keys.raw(key)).thenApply(got -> got.fact()));
  }

  private Optional<Fact<byte[]>> stored(Read read) {
    try {
      return read.stored().join();
    } catch (CompletionException failed) {
      if (!(failed.getCause() instanceof RefusedException rejected)) {
        throw failed;
      }
      boolean declaredByTheFile =
          rejected.reason() == Reason.UNKNOWN_KIND
              && newPolicies.containsKey(BodyFormat.kindOf(read.key()));
      if (declaredByTheFile) {
        return Optional.empty();
      }
      if (rejected.reason() == Reason.UNKNOWN_KIND && read.line().source().isForeign()) {
        String to = Printable.of(String.valueOf(keys.to()));
        throw new CliException(Reason.UNKNOWN_KIND, to + " does not start with a kind", "--to")
            .withAdvice(
                "Nothing was changed. Write --to config/%1$s for configs, or --to /%1$s for etcd keys."
                    .formatted(to));
      }
      throw new Write(read.line().place(), Keys.raw(read.key()), null, OptionalLong.empty())
          .rejected(rejected);
    }
  }

  private Step step(Read read) {
    String key = read.key();
    Line line = read.line();
    Fact<byte[]> stored = stored(read).orElse(null);
    if (stored != null && isSame(stored, line)) {
      return new Step(Action.UNCHANGED, 0, Optional.empty(), null);
    }
    if (line.leased()) {
      throw loss(line, "is bound to a lease or session, so only its holder can write it")
          .withAdvice("Nothing was changed. Add --skip-leased to import the other keys.");
    }
    if (stored == null) {
      return new Step(Action.CREATE, 0, Optional.empty(), null);
    }
    // An older record would make its controller forget resources, or destroy live ones.
    if (LifeRecords.isRecord(key)) {
      return SKIPPED;
    }
    byte[] emptied =
        isConfig(key) ? FactValues.replace(key, stored.body(), new byte[0], line.place()) : null;
    return new Step(Action.UPDATE, stored.modRevision(), stored.lease(), emptied);
  }

  private boolean isSame(Fact<byte[]> stored, Line line) {
    String key = stored.key().text();
    Optional<byte[]> document = isConfig(key) ? value(key, line) : Optional.empty();
    return document.isPresent()
        ? Arrays.equals(document.get(), FactValues.of(stored))
        : Arrays.equals(stored.body(), body(key, line, null));
  }

  private static boolean isConfig(String key) {
    return BodyFormat.kindOf(key).equals(FactValues.CONFIG);
  }

  private void compare(Read read, WriteCheck checks, FactProgress progress)
      throws InterruptedException {
    Step step = step(read);
    steps.put(read.key(), step);
    if (step.action().writes()) {
      Write put = put(read.key(), read.line());
      if (read.line().source().isForeign()
          && !read.key().startsWith(KeyText.STORED_ETCD)
          && Objects.requireNonNull(put.body()).length > Limits.BODY_MAX_BYTES) {
        String problem = "exceeds the " + Limits.BODY_MAX_BYTES + " bytes that any kind allows";
        throw new CliException(Reason.BODY_TOO_LARGE, about(read.line(), problem), null)
            .withAdvice("Nothing was changed. With '--to etcd:', the values can be larger.");
      }
      checks.add(put);
    }
    if (++checked % READS_IN_FLIGHT == 0) {
      progress.show("checked %,d of %,d facts", checked, steps.size());
    }
  }
}
