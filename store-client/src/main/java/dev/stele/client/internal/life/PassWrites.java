// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.life;

import dev.stele.client.Compare;
import dev.stele.client.Expect;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Facts;
import dev.stele.client.Keys;
import dev.stele.client.LeaseRef;
import dev.stele.client.Operation;
import dev.stele.client.PutOptions;
import dev.stele.client.TxnResult;
import dev.stele.client.Written;
import dev.stele.client.error.CompareFailedException;
import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.SteleException;
import dev.stele.client.informer.InformerView;
import dev.stele.client.internal.codec.Bodies;
import dev.stele.client.internal.codec.UnreadableException;
import dev.stele.client.internal.controller.ControlKind;
import dev.stele.client.internal.facts.Bindings;
import dev.stele.client.kind.Kinds;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * The writes of one reconciliation. Each is conditional on the state that the reconciliation has
 * read or written itself, so a decision based on stale state has no effect, regardless of which
 * writer changed it. Write responses never enter the cache; only the watch fills it.
 */
final class PassWrites {
  /** A transaction has at most 128 conditions, two of which can be about the owner. */
  private static final int BATCH_WRITES = 126;

  /** Leaves room for the encoding within a transaction's 512 KiB. */
  private static final int BATCH_BYTES = 384 * 1024;

  private static final int BATCHES_IN_FLIGHT = 8;

  /** What fits into one transaction beside the largest record and its conditions. */
  private static final int FEW_WRITES = 64;

  private static final int FEW_BYTES = 64 * 1024;

  private final InformerView view;
  private final LifeContext context;

  /** Empty for a fact that was deleted. */
  private final NavigableMap<String, Optional<Fact<byte[]>>> own = new TreeMap<>();

  private long written;
  private boolean unknown;
  private boolean failed;

  /** A put, or without a body a delete. */
  record Write(FactKey<byte[]> key, Optional<byte[]> body) {
    static Write put(FactKey<?> key, byte[] body) {
      return new Write(Keys.raw(key.text()), Optional.of(body));
    }

    static Write delete(FactKey<?> key) {
      return new Write(Keys.raw(key.text()), Optional.empty());
    }

    private int bytes() {
      return 2 * key.utf8().length + body.map(it -> it.length).orElse(0);
    }
  }

  private record Sent(List<Write> batch, CompletableFuture<TxnResult> result) {}

  PassWrites(InformerView view, LifeContext context) {
    this.view = view;
    this.context = context;
  }

  /** A fact as this reconciliation last saw or wrote it. */
  Optional<Fact<byte[]>> get(FactKey<?> target) {
    if (own.containsKey(target.text())) {
      return own.getOrDefault(target.text(), Optional.empty());
    }
    try {
      return view.get(Keys.raw(target.text()));
    } catch (UnreadableException e) {
      throw e;
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(
          "the controller does not select "
              + target
              + ": add it with owns or wakes, or write it through facts()",
          e);
    }
  }

  /** Whether the cache has a fact. It has none on which a filter is undecided. */
  boolean isCached(FactKey<byte[]> key) {
    try {
      return view.get(key).isPresent();
    } catch (UnreadableException _) {
      return false;
    }
  }

  /** Notes what the store has, for a fact that a filter keeps out of the cache. */
  void loaded(FactKey<?> key, Optional<Fact<byte[]>> fact) {
    own.put(key.text(), fact);
  }

  /** Like {@link #get}, for all facts with a name prefix, by the rest of their names. */
  SortedMap<String, Fact<byte[]>> list(String kind, String namePrefix) {
    String prefix = kind + "/" + namePrefix;
    SortedMap<String, Fact<byte[]>> facts = new TreeMap<>();
    for (Fact<byte[]> fact : view.list(Kinds.raw(kind), namePrefix)) {
      facts.put(fact.key().text().substring(prefix.length()), fact);
    }
    for (Map.Entry<String, Optional<Fact<byte[]>>> mine : own.tailMap(prefix).entrySet()) {
      if (!mine.getKey().startsWith(prefix)) {
        break;
      }
      String rest = mine.getKey().substring(prefix.length());
      mine.getValue().ifPresentOrElse(fact -> facts.put(rest, fact), () -> facts.remove(rest));
    }
    return facts;
  }

  /** The same for the facts whose names have exactly one more segment. */
  SortedMap<String, Fact<byte[]>> below(String kind, String namePrefix) {
    SortedMap<String, Fact<byte[]>> facts = list(kind, namePrefix);
    facts.keySet().removeIf(rest -> rest.contains("/"));
    return facts;
  }

  /** A put that keeps the stored fields that the body's type does not know. Nothing is sent. */
  <B> Write put(FactKey<B> target, B body) {
    byte[] bytes = Bodies.encode(target.kind(), body);
    return Write.put(
        target,
        get(target)
            .map(old -> Bodies.rewriteEncoded(target.kind(), old.body(), bytes))
            .orElse(bytes));
  }

  /** The same for a child. No other program writes it, so a field that is in doubt is dropped. */
  <B> Write child(FactKey<B> target, B body) {
    return Write.put(
        target,
        get(target)
            .map(old -> Bodies.restate(target.kind(), old.body(), body))
            .orElseGet(() -> Bodies.encode(target.kind(), body)));
  }

  boolean isRedundant(Write write) {
    return Arrays.equals(write.body().orElse(null), get(write.key()).map(Fact::body).orElse(null));
  }

  Compare unchanged(FactKey<?> key) {
    return Compare.modRevision(
        key, Compare.Relation.EQUAL, get(key).map(Fact::modRevision).orElse(0L));
  }

  /** Sends one write as a call of its own. */
  void send(Write write) throws InterruptedException {
    if (isRedundant(write)) {
      return;
    }
    Optional<Fact<byte[]>> old = get(write.key());

    Facts facts = context.facts();
    if (write.body().isEmpty()) {
      Expect.AtRevision seen = Expect.revision(old.orElseThrow().modRevision());
      wrote(write, await(facts.delete(write.key(), seen)).revision());
      return;
    }
    Expect expect = old.isEmpty() ? Expect.absent() : Expect.revision(old.get().modRevision());
    Function<PutOptions, CompletableFuture<Written>> put =
        options -> facts.raw().put(write.key(), write.body().get(), options);
    Supplier<CompletableFuture<Written>> call =
        () -> Bindings.put(facts::get, expect, old.flatMap(Fact::lease), put);
    wrote(write, await(inControlKind(List.of(write), call)).revision());
  }

  /** An open watch does not notice that its kind was deleted. */
  private <A> CompletableFuture<A> inControlKind(
      List<Write> writes, Supplier<CompletableFuture<A>> call) {
    return writes.stream().anyMatch(it -> it.key().kind().name().equals(ControlKind.KIND.name()))
        ? ControlKind.write(context.facts(), call)
        : call.get();
  }

  /** Makes all writes in one transaction, if the further conditions hold too. */
  void commit(List<Write> writes, List<Compare> conditions) throws InterruptedException {
    List<Write> needed = writes.stream().filter(write -> !isRedundant(write)).toList();
    if (!needed.isEmpty()) {
      finish(start(needed, conditions));
    }
  }

  /** Whether these writes can share the transaction of a record. */
  static boolean areFew(List<Write> writes) {
    return writes.size() <= FEW_WRITES && writes.stream().mapToInt(Write::bytes).sum() <= FEW_BYTES;
  }

  /** Makes the writes in concurrent transactions. After a failure, some have taken effect. */
  void commitInBatches(List<Write> writes, List<Compare> conditions) throws InterruptedException {
    Deque<List<Write>> batches = batches(writes);
    Deque<Sent> inFlight = new ArrayDeque<>();
    RuntimeException failure = null;
    while (!inFlight.isEmpty() || (failure == null && !batches.isEmpty())) {
      while (failure == null && !batches.isEmpty() && inFlight.size() < BATCHES_IN_FLIGHT) {
        inFlight.add(start(batches.remove(), conditions));
      }
      Sent sent = inFlight.remove();
      try {
        finish(sent);
      } catch (SteleException e) {
        List<Write> batch = sent.batch();
        if (e instanceof LimitExceededException && batch.size() > 1) {
          // A part of the batch may fit the kind's burst or quota.
          batches.addFirst(batch.subList(batch.size() / 2, batch.size()));
          batches.addFirst(batch.subList(0, batch.size() / 2));
        } else if (failure == null) {
          failure = e;
        }
      }
    }
    if (failure != null) {
      throw failure;
    }
  }

  private Deque<List<Write>> batches(List<Write> writes) {
    Deque<List<Write>> batches = new ArrayDeque<>();
    int bytes = 0;
    for (Write write : writes) {
      if (isRedundant(write)) {
        continue;
      }
      bytes += write.bytes();
      if (batches.isEmpty() || batches.getLast().size() == BATCH_WRITES || bytes > BATCH_BYTES) {
        batches.add(new ArrayList<>());
        bytes = write.bytes();
      }
      batches.getLast().add(write);
    }
    return batches;
  }

  private Sent start(List<Write> batch, List<Compare> conditions) throws InterruptedException {
    List<Compare> compares = new ArrayList<>(conditions);
    List<Operation> operations = new ArrayList<>();
    for (Write write : batch) {
      compares.add(unchanged(write.key()));
      operations.add(operation(write));
    }
    Supplier<CompletableFuture<TxnResult>> call =
        () ->
            context
                .facts()
                .txn()
                .when(compares.toArray(Compare[]::new))
                .then(operations.toArray(Operation[]::new))
                .commit();
    return new Sent(batch, inControlKind(batch, call));
  }

  private Operation operation(Write write) throws InterruptedException {
    if (write.body().isEmpty()) {
      return Operation.delete(write.key());
    }
    Optional<LeaseRef> lease = get(write.key()).flatMap(Fact::lease);
    return lease.isEmpty()
        ? Operation.put(write.key(), write.body().get())
        : Operation.put(
            write.key(),
            write.body().get(),
            await(Bindings.current(context.facts()::get, lease.get())));
  }

  private void finish(Sent sent) throws InterruptedException {
    TxnResult result = await(sent.result());
    if (!result.succeeded()) {
      failed = true;
      throw new CompareFailedException(
          "another writer has changed "
              + sent.batch().getLast().key()
              + ", a fact of the same transaction, or the key that they belong to",
          null,
          result.revision());
    }
    sent.batch().forEach(write -> wrote(write, result.revision()));
  }

  private <A> A await(CompletableFuture<A> write) throws InterruptedException {
    try {
      return context.threads().await(write);
    } catch (SteleException e) {
      failed = true;
      unknown |= e.mayHaveHappened();
      throw e;
    } catch (InterruptedException e) {
      // The response is no longer awaited.
      failed = true;
      unknown = true;
      throw e;
    }
  }

  private void wrote(Write write, long revision) {
    Optional<Fact<byte[]>> old = get(write.key());
    long created = old.map(Fact::createRevision).orElse(revision);
    long version = old.map(Fact::version).orElse(0L) + 1;
    Optional<LeaseRef> lease = old.flatMap(Fact::lease);
    own.put(
        write.key().text(),
        write.body().map(body -> new Fact<>(write.key(), body, created, revision, version, lease)));
    written = Math.max(written, revision);
  }

  /** Whether this reconciliation has deleted a fact of one of these kinds. */
  boolean hasDeleted(List<String> kinds) {
    return own.entrySet().stream()
        .anyMatch(it -> it.getValue().isEmpty() && kinds.contains(it.getKey().split("/", 2)[0]));
  }

  /** The revision of the last write; 0 if there was none. */
  long written() {
    return written;
  }

  /** Whether a write has an unknown outcome, even if the reconciler ignored the failure. */
  boolean isUnknown() {
    return unknown;
  }

  /** Whether any write has failed. */
  boolean hasFailed() {
    return failed;
  }
}
