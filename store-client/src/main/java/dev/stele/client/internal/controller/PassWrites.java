// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Compare;
import dev.stele.client.Expect;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Facts;
import dev.stele.client.Keys;
import dev.stele.client.LeaseRef;
import dev.stele.client.Operation;
import dev.stele.client.TxnResult;
import dev.stele.client.Written;
import dev.stele.client.error.CompareFailedException;
import dev.stele.client.error.SteleException;
import dev.stele.client.informer.InformerView;
import dev.stele.client.internal.codec.Bodies;
import dev.stele.client.internal.facts.Bindings;
import dev.stele.client.kind.Kinds;
import java.util.Arrays;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * The writes of one reconciliation. Each is conditional on the state that the reconciliation has
 * read or written itself, so a decision based on stale state has no effect, regardless of which
 * writer changed it. Write responses never enter the cache; only the watch fills it.
 */
final class PassWrites {
  private final InformerView view;
  private final Mandate mandate;
  private final WorkThreads threads;

  /** Empty for a fact that was deleted. */
  private final NavigableMap<String, Optional<Fact<byte[]>>> own = new TreeMap<>();

  private long written;
  private boolean unknown;

  PassWrites(InformerView view, Mandate mandate, WorkThreads threads) {
    this.view = view;
    this.mandate = mandate;
    this.threads = threads;
  }

  /** A fact as this reconciliation last saw or wrote it. */
  Optional<Fact<byte[]>> get(FactKey<?> target) {
    if (own.containsKey(target.text())) {
      return own.getOrDefault(target.text(), Optional.empty());
    }
    try {
      return view.get(Keys.raw(target.text()));
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(
          "the controller does not select "
              + target
              + ": add it with owns or wakes, or write it through facts()",
          e);
    }
  }

  /** The same for all facts with a name prefix, by the rest of their names. */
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

  <B> void put(FactKey<B> target, B body) throws InterruptedException {
    putBytes(target, Bodies.encode(target.kind(), body));
  }

  void putBytes(FactKey<?> target, byte[] bytes) throws InterruptedException {
    Optional<Fact<byte[]>> old = get(target);
    if (old.isPresent() && Arrays.equals(bytes, old.get().body())) {
      return;
    }
    Expect expect = old.isEmpty() ? Expect.absent() : Expect.revision(old.get().modRevision());
    Optional<LeaseRef> lease = old.flatMap(Fact::lease);
    Facts facts = mandate.facts();
    Supplier<CompletableFuture<Long>> write =
        () ->
            Bindings.put(facts::get, expect, lease, it -> facts.raw().put(target, bytes, it))
                .thenApply(Written::revision);
    // An open watch does not notice that its kind was deleted.
    boolean isControl = target.kind().name().equals(ControlKind.KIND.name());
    wrote(target, bytes, await(isControl ? ControlKind.write(facts, write) : write.get()), lease);
  }

  /**
   * Creates a child that was absent, unless {@code owner} has been deleted since. It also rewrites
   * the existing owner {@code record}, so that a delayed delete of that record, from the cleanup of
   * an earlier owner, fails its condition instead of leaving the child without one.
   */
  void createChild(FactKey<?> target, byte[] bytes, FactKey<?> owner, FactKey<?> record)
      throws InterruptedException {
    Fact<byte[]> recorded = get(record).orElseThrow();
    TxnResult result =
        await(
            mandate
                .facts()
                .txn()
                .when(
                    Compare.absent(target),
                    Compare.exists(owner),
                    Compare.modRevision(record, Compare.Relation.EQUAL, recorded.modRevision()))
                .then(
                    Operation.put(Keys.raw(target.text()), bytes),
                    Operation.put(recorded.key(), recorded.body()))
                .commit());
    if (!result.succeeded()) {
      throw new CompareFailedException(
          "another writer has created " + target + ", deleted " + owner + " or changed " + record,
          null,
          result.revision());
    }
    wrote(target, bytes, result.revision(), Optional.empty());
    wrote(record, recorded.body(), result.revision(), Optional.empty());
  }

  void delete(FactKey<?> target) throws InterruptedException {
    Optional<Fact<byte[]>> old = get(target);
    if (old.isPresent()) {
      long revision =
          await(mandate.facts().delete(target, Expect.revision(old.get().modRevision())))
              .revision();
      own.put(target.text(), Optional.empty());
      written = Math.max(written, revision);
    }
  }

  private <A> A await(CompletableFuture<A> write) throws InterruptedException {
    try {
      return threads.await(write);
    } catch (SteleException e) {
      unknown |= e.mayHaveHappened();
      throw e;
    } catch (InterruptedException e) {
      // The response is no longer awaited.
      unknown = true;
      throw e;
    }
  }

  private void wrote(FactKey<?> target, byte[] body, long revision, Optional<LeaseRef> lease) {
    Optional<Fact<byte[]>> old = get(target);
    long created = old.map(Fact::createRevision).orElse(revision);
    long version = old.map(Fact::version).orElse(0L) + 1;
    own.put(
        target.text(),
        Optional.of(new Fact<>(Keys.raw(target.text()), body, created, revision, version, lease)));
    written = Math.max(written, revision);
  }

  /** The revision of the last write; 0 if there was none. */
  long written() {
    return written;
  }

  /** Whether a write has an unknown outcome, even if the reconciler ignored the failure. */
  boolean isUnknown() {
    return unknown;
  }
}
