// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One client: it does one operation after the other. It has no thread, and runs on the threads that
 * complete the operations' futures.
 */
final class LoopClient {
  /**
   * What all clients of a loop share.
   *
   * @param later runs the next step after a failure, with a delay, so that a store that is down is
   *     not flooded with requests
   * @param ended whether to stop
   */
  record Setting(
      Meter meter,
      Function<Throwable, Failure> classify,
      LongSupplier nanoTime,
      Pacer pacer,
      Executor later,
      BooleanSupplier ended) {}

  private final Setting setting;
  private final LoopOperation operation;
  private final CompletableFuture<Void> done = new CompletableFuture<>();
  private final Trampoline turns = new Trampoline(this::turn);

  /** A client that {@link #start} starts. */
  LoopClient(Setting setting, LoopOperation operation) {
    this.setting = setting;
    this.operation = operation;
  }

  /** Starts the client. */
  void start() {
    turns.next();
  }

  /** Starts the client when its pacer has an operation for it. */
  void park() {
    setting.pacer().park(turns::next);
  }

  /** Completes when the loop has ended, and the client's last operation too. */
  CompletableFuture<Void> done() {
    return done;
  }

  private void turn() {
    if (setting.ended().getAsBoolean()) {
      done.complete(null);
      return;
    }
    long from = setting.pacer().take();
    if (from == Pacer.NONE) {
      park();
      return;
    }
    CompletableFuture<?> started;
    try {
      started = operation.start(from);
    } catch (RuntimeException failure) {
      started = CompletableFuture.failedFuture(failure);
    }
    var unused = started.whenComplete((result, failure) -> completed(from, failure));
  }

  private void completed(long from, @Nullable Throwable failure) {
    if (failure == null) {
      setting.meter().succeeded(from, setting.nanoTime().getAsLong());
      turns.next();
    } else {
      setting.meter().failed(from, setting.classify().apply(Failure.cause(failure)));
      setting.later().execute(turns::next);
    }
  }
}
