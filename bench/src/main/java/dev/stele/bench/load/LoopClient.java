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
   * @param pacer null to run as fast as operations complete
   * @param later runs the next step after a failure, with a delay, so that a store that is down is
   *     not flooded with requests
   * @param ended whether to stop
   */
  record Setting(
      Meter meter,
      Function<Throwable, Failure> classify,
      LongSupplier nanoTime,
      @Nullable Pacer pacer,
      Executor later,
      BooleanSupplier ended) {}

  private final Setting setting;
  private final LoopOperation operation;
  private final CompletableFuture<Void> done = new CompletableFuture<>();
  private final Trampoline turns = new Trampoline(this::turn);

  LoopClient(Setting setting, LoopOperation operation) {
    this.setting = setting;
    this.operation = operation;
  }

  void start() {
    turns.next();
  }

  /** Starts the client when the pacer has an operation for it. */
  void park(Pacer pacer) {
    pacer.park(turns::next);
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
    Pacer pacer = setting.pacer();
    long from = pacer == null ? setting.nanoTime().getAsLong() : pacer.take();
    if (pacer != null && from == Pacer.NONE) {
      park(pacer);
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
