// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Follows a grant through one stage of a {@link GrantFuture}. If the caller ends a stage after the
 * grant has arrived, the grant is given back unless other code has received it. Thread-safe.
 */
final class GrantStage {
  /** What a stage's function does with its argument. */
  enum Use {
    /** Its result carries the grant to the next stage. */
    PASSES,
    /** It owns the grant once it has started. */
    KEEPS
  }

  /** Shared by all stages of a request, and their lock. */
  private static final class Custody {
    private final Runnable giveBack;
    private final Set<GrantStage> receivers = new HashSet<>();
    private int untracked;
    private int running;
    private boolean kept;
    private boolean givenBack;
    private @Nullable GrantStage abandoned;

    Custody(Runnable giveBack) {
      this.giveBack = giveBack;
    }
  }

  private final Custody custody;
  private final @Nullable GrantStage parent;
  private final Use use;
  private volatile boolean ended;

  /** The stage of the request itself. */
  GrantStage(Runnable giveBack) {
    this(new Custody(giveBack), null, Use.PASSES);
  }

  private GrantStage(Custody custody, @Nullable GrantStage parent, Use use) {
    this.custody = custody;
    this.parent = parent;
    this.use = use;
  }

  GrantStage next(Use nextUse) {
    return new GrantStage(custody, this, nextUse);
  }

  /** Counts stages whose functions are not wrapped, and so might have the grant. */
  void untracked(int more) {
    synchronized (custody) {
      custody.untracked += more;
    }
    settle();
  }

  private Stream<GrantStage> path() {
    return Stream.iterate(this, Objects::nonNull, stage -> stage.parent);
  }

  /** Whether its result comes from the caller instead of the store. */
  private boolean isCutOff() {
    return path().anyMatch(stage -> stage.ended);
  }

  /** Completes this stage from outside, and returns whether that succeeded. */
  boolean end(BooleanSupplier completion) {
    ended = true;
    boolean completed = completion.getAsBoolean();
    synchronized (custody) {
      if (completed) {
        custody.abandoned = this;
      } else {
        custody.kept = true;
      }
    }
    settle();
    return completed;
  }

  /** The caller has this stage's result. */
  void keep() {
    next(Use.KEEPS).action(() -> {}).run();
  }

  private <R> R receive(Supplier<R> code) {
    if (parent == null || parent.isCutOff()) {
      return code.get();
    }
    synchronized (custody) {
      if (custody.givenBack) {
        throw new CancellationException(
            "the grant was released, because a stage that waited for it was cancelled");
      }
      custody.kept |= use == Use.KEEPS;
      if (!custody.kept) {
        custody.receivers.add(this);
      }
      custody.running++;
    }
    try {
      return code.get();
    } finally {
      synchronized (custody) {
        custody.running--;
      }
      settle();
    }
  }

  private void settle() {
    synchronized (custody) {
      GrantStage last = custody.abandoned;
      if (last == null
          || custody.kept
          || custody.givenBack
          || custody.running + custody.untracked > 0
          || !last.path().toList().containsAll(custody.receivers)) {
        return;
      }
      custody.givenBack = true;
    }
    custody.giveBack.run();
  }

  <A, R> Function<A, R> function(Function<? super A, ? extends R> code) {
    Objects.requireNonNull(code);
    return value -> receive(() -> code.apply(value));
  }

  <A, R> BiFunction<A, Throwable, R> handler(BiFunction<? super A, Throwable, ? extends R> code) {
    Objects.requireNonNull(code);
    return (value, failure) ->
        failure == null ? receive(() -> code.apply(value, null)) : code.apply(value, failure);
  }

  <A> BiConsumer<A, Throwable> observer(BiConsumer<? super A, ? super Throwable> code) {
    // With such an observer, orTimeout only cancels its timer.
    boolean ofJdk = code.getClass().getName().startsWith(CompletableFuture.class.getName());
    return (value, failure) -> {
      Runnable call = () -> code.accept(value, failure);
      (failure == null && !ofJdk ? action(call) : call).run();
    };
  }

  <A> Consumer<A> consumer(Consumer<? super A> code) {
    Objects.requireNonNull(code);
    return value -> action(() -> code.accept(value)).run();
  }

  Runnable action(Runnable code) {
    Objects.requireNonNull(code);
    return () ->
        receive(() -> {
          code.run();
          return true;
        });
  }
}
