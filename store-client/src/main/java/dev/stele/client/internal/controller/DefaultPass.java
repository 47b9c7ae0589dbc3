// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Expect;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Facts;
import dev.stele.client.Keys;
import dev.stele.client.LeaseRef;
import dev.stele.client.Written;
import dev.stele.client.controller.Effect;
import dev.stele.client.controller.Effect.Seen;
import dev.stele.client.controller.Pass;
import dev.stele.client.error.SteleException;
import dev.stele.client.informer.InformerView;
import dev.stele.client.internal.codec.Bodies;
import dev.stele.client.internal.controller.EffectLog.Entry;
import dev.stele.client.internal.controller.EffectLog.ParkedException;
import dev.stele.client.internal.controller.EffectLog.State;
import dev.stele.client.internal.facts.Bindings;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One reconciliation. Each write is conditional on the state that it has read or written itself, so
 * a decision based on stale state has no effect, regardless of which writer changed it. Write
 * responses never enter the cache; only the watch fills it.
 */
final class DefaultPass<T> implements Pass<T> {
  private final FactKey<T> key;
  private final Optional<Fact<T>> fact;
  private final InformerView view;
  private final Mandate mandate;
  private final int attempt;
  private final WorkThreads threads;
  private final Optional<EffectLog> effects;
  private final Map<String, Standing> own = new HashMap<>();
  private long written;
  private boolean unknown;
  private boolean usedFacts;
  private volatile boolean over;

  /** The last known revision and body of a fact. */
  private static final class Standing {
    private static final Standing ABSENT = new Standing(0, null, Optional.empty());

    /** 0 if the fact does not exist. */
    private final long revision;

    /** Null if the fact does not exist. */
    private final byte @Nullable [] body;

    private final Optional<LeaseRef> lease;

    private Standing(long revision, byte @Nullable [] body, Optional<LeaseRef> lease) {
      this.revision = revision;
      this.body = body;
      this.lease = lease;
    }

    static Standing of(Fact<byte[]> fact) {
      return new Standing(fact.modRevision(), fact.body(), fact.lease());
    }
  }

  DefaultPass(
      FactKey<T> key,
      Optional<Fact<T>> fact,
      InformerView view,
      Mandate mandate,
      int attempt,
      WorkThreads threads,
      Optional<EffectLog> effects) {
    this.key = key;
    this.fact = fact;
    this.view = view;
    this.mandate = mandate;
    this.attempt = attempt;
    this.threads = threads;
    this.effects = effects;
  }

  private void check() {
    if (over) {
      throw new IllegalStateException(
          "this reconciliation of "
              + key
              + " has ended: do not use a Pass after the reconciler returns");
    }
  }

  @Override
  public FactKey<T> key() {
    check();
    return key;
  }

  @Override
  public Optional<Fact<T>> fact() {
    check();
    return fact;
  }

  @Override
  public InformerView view() {
    check();
    return view;
  }

  @Override
  public long token() {
    check();
    return mandate.token();
  }

  @Override
  public int attempt() {
    check();
    return attempt;
  }

  @Override
  public <B> void put(FactKey<B> target, B body) throws InterruptedException {
    check();
    byte[] bytes = Bodies.encode(target.kind(), body);
    Standing standing = standing(target);
    if (Arrays.equals(bytes, standing.body)) {
      return;
    }
    Expect expect = standing.revision == 0 ? Expect.absent() : Expect.revision(standing.revision);
    Facts facts = mandate.facts();
    Supplier<CompletableFuture<Long>> write =
        () ->
            Bindings.put(
                    facts::get, expect, standing.lease, it -> facts.raw().put(target, bytes, it))
                .thenApply(Written::revision);
    // An open watch does not notice that its kind was deleted.
    boolean isControl = target.kind().name().equals(ControlKind.KIND.name());
    long revision = await(isControl ? ControlKind.write(facts, write) : write.get());
    wrote(target, revision, new Standing(revision, bytes, standing.lease));
  }

  @Override
  public void delete(FactKey<?> target) throws InterruptedException {
    check();
    Standing standing = standing(target);
    if (standing.revision == 0) {
      return;
    }
    long revision =
        await(
            mandate
                .facts()
                .delete(target, Expect.revision(standing.revision))
                .thenApply(answer -> answer.revision()));
    wrote(target, revision, Standing.ABSENT);
  }

  private Standing standing(FactKey<?> target) {
    Standing mine = own.get(target.text());
    if (mine != null) {
      return mine;
    }
    try {
      return view.get(Keys.raw(target.text())).map(Standing::of).orElse(Standing.ABSENT);
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(
          "the controller does not select "
              + target
              + ": add it with owns or wakes, or write it through facts()",
          e);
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

  private void wrote(FactKey<?> target, long revision, Standing now) {
    own.put(target.text(), now);
    written = Math.max(written, revision);
  }

  static IllegalStateException noEffects() {
    return new IllegalStateException("effects are not enabled: call ControllerBuilder.effects");
  }

  @Override
  public void once(String action, Effect effect) throws Exception {
    check();
    EffectLog log = effects.orElseThrow(DefaultPass::noEffects);
    Fact<T> wanted =
        fact.orElseThrow(
            () ->
                new IllegalStateException(
                    "cannot run an effect for " + key + ": the fact does not exist"));
    FactKey<String> record = log.key(key.name(), action);
    Optional<Entry> last = lastTry(log, record, action, effect);
    Optional<Entry> same = last.filter(entry -> entry.revision() == wanted.modRevision());
    if (same.filter(entry -> entry.state() == State.DONE).isPresent()) {
      return;
    }
    Entry open =
        same.map(entry -> entry.as(State.OPEN)).orElseGet(() -> Entry.open(view, wanted, action));
    // Once the fact is deleted, only the record can tell that the effect needs no settling.
    put(record, (effect instanceof RepeatableEffect ? open.as(State.NOT_DONE) : open).body());
    effect.run(open.id());
    log.finished(open);
    put(record, open.as(State.DONE).body());
    log.recorded(open);
  }

  /** The record of the last attempt, for any revision. */
  private Optional<Entry> lastTry(
      EffectLog log, FactKey<String> record, String action, Effect effect) throws Exception {
    byte[] body = standing(record).body;
    if (body == null) {
      return Optional.empty();
    }
    Entry entry = Entry.parse(new String(body, StandardCharsets.UTF_8));
    if (entry.state() != State.OPEN) {
      return Optional.of(entry);
    }
    Seen seen = log.isFinished(entry) ? Seen.DONE : effect.look(entry.id());
    if (seen == Seen.UNKNOWN) {
      throw new ParkedException(action, entry.id());
    }
    Entry known = entry.as(seen == Seen.DONE ? State.DONE : State.NOT_DONE);
    if (seen == Seen.DONE) {
      put(record, known.body());
      log.recorded(entry);
    }
    return Optional.of(known);
  }

  /** Deletes the effect records of a deleted fact. An OPEN record parks the key instead. */
  void forgetEffects() throws InterruptedException {
    if (effects.isEmpty() || fact.isPresent()) {
      return;
    }
    for (Fact<String> record : effects.get().of(key.name(), view)) {
      Entry entry = Entry.parse(record.body());
      if (entry.state() == State.OPEN && !effects.get().isFinished(entry)) {
        String name = record.key().name();
        throw new ParkedException(name.substring(name.lastIndexOf('/') + 1), entry.id());
      }
      delete(record.key());
    }
  }

  @Override
  public Facts facts() {
    check();
    usedFacts = true;
    return mandate.facts();
  }

  /** The reconciler has returned. */
  void end() {
    over = true;
  }

  /** The last revision that the pass has written; 0 when it wrote nothing by {@link #put}. */
  long written() {
    return written;
  }

  /** Whether a write has an unknown outcome, even if the reconciler ignored the failure. */
  boolean isUnknown() {
    return unknown;
  }

  /** Whether there may be writes that only the reconciler knows of. */
  boolean hasUsedFacts() {
    return usedFacts;
  }
}
