// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import dev.stele.client.error.SteleException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Detects that a client's attempts have failed for longer than an election takes. A request that
 * waits for a lock would report this only when it ends. Thread-safe.
 */
public final class OutageDetector {
  private static final long OUTAGE_NANOS = TimeUnit.SECONDS.toNanos(3);

  private volatile Consumer<SteleException> listener = cause -> {};
  private volatile boolean failing;
  private long sinceNanos;
  private long lastNanos;

  /** Sets the listener, which gets the latest failure every few seconds. It must not block. */
  public void onOutage(Consumer<SteleException> listener) {
    this.listener = listener;
  }

  void succeeded() {
    // Read first, so that the common case does not write to shared memory.
    if (failing) {
      failing = false;
    }
  }

  void failed(SteleException cause, long nowNanos) {
    if (isDue(nowNanos)) {
      listener.accept(cause);
    }
  }

  private synchronized boolean isDue(long nowNanos) {
    // A request that the leader has queued gets no response, so a pause ends an outage too.
    boolean continues = failing && nowNanos - lastNanos < OUTAGE_NANOS;
    boolean due = continues && nowNanos - sinceNanos >= OUTAGE_NANOS;
    if (due || !continues) {
      sinceNanos = nowNanos;
    }
    failing = true;
    lastNanos = nowNanos;
    return due;
  }
}
