// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.common.FairQueue;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Limits the forwarded calls in flight on one connection. The rest wait here, where the clients
 * take turns, instead of on the connection, where one client's backlog would delay all others.
 * Thread-safe.
 */
final class ForwardWindow {
  static final int CALLS = 128;

  /** Calls stop counting after this long, because some wait at the leader by design. */
  static final Duration EPOCH = Duration.ofMillis(250);

  private final Ticker ticker;
  private final BiConsumer<Runnable, Duration> timer;

  private final FairQueue<String, Consumer<Runnable>> waiting = new FairQueue<>();

  private Epoch epoch;
  private boolean sending;
  private boolean timerIsSet;

  /** The calls that were sent since one moment. Running it reports the end of one of them. */
  private final class Epoch implements Runnable {
    final long beganNanos = ticker.nanos();
    int inFlight;

    @Override
    public void run() {
      synchronized (ForwardWindow.this) {
        inFlight--;
      }
      sendWaiting();
    }
  }

  /**
   * @param timer runs a task after a delay
   */
  ForwardWindow(Ticker ticker, BiConsumer<Runnable, Duration> timer) {
    this.ticker = ticker;
    this.timer = timer;
    epoch = new Epoch();
  }

  /**
   * Runs {@code send} now, or later on any thread. It must not throw, and must run its argument
   * once when the call has ended.
   */
  void submit(String client, Consumer<Runnable> send) {
    Epoch slot;
    synchronized (this) {
      slot = waiting.isEmpty() && !sending ? takeSlot() : null;
      if (slot == null) {
        waiting.add(client, send);
      }
    }
    if (slot == null) {
      sendWaiting();
    } else {
      send.accept(slot);
    }
  }

  private @Nullable Epoch takeSlot() {
    if (ticker.nanos() - epoch.beganNanos >= EPOCH.toNanos()) {
      epoch = new Epoch();
    }
    if (epoch.inFlight >= CALLS) {
      return null;
    }
    epoch.inFlight++;
    return epoch;
  }

  /** Only one thread sends at a time, so a call that fails at once does not recurse. */
  private void sendWaiting() {
    boolean isSender = false;
    while (true) {
      Epoch slot;
      Consumer<Runnable> send;
      synchronized (this) {
        if (sending && !isSender) {
          return;
        }
        slot = waiting.isEmpty() ? null : takeSlot();
        sending = slot != null;
        if (slot == null) {
          setTimer();
          return;
        }
        isSender = true;
        send = Objects.requireNonNull(waiting.poll());
      }
      send.accept(slot);
    }
  }

  private void setTimer() {
    if (!waiting.isEmpty() && !timerIsSet) {
      timerIsSet = true;
      timer.accept(this::timerFired, EPOCH.minusNanos(ticker.nanos() - epoch.beganNanos));
    }
  }

  private void timerFired() {
    synchronized (this) {
      timerIsSet = false;
    }
    sendWaiting();
  }
}
