// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import dev.stele.server.port.Caller;
import dev.stele.server.port.Ticker;
import java.util.ArrayList;
import java.util.List;

/** One call. Thread-safe: the event loop may cancel it while other threads work on it. */
public final class Call {
  private final Source source;
  private final Request request;
  private final long deadlineNanos;
  private final Ticker ticker;
  private final List<Runnable> onCancel = new ArrayList<>(1);
  private boolean cancelled;

  /**
   * @param deadlineNanos on {@code ticker}
   */
  public Call(Source source, Request request, long deadlineNanos, Ticker ticker) {
    this.source = source;
    this.request = request;
    this.deadlineNanos = deadlineNanos;
    this.ticker = ticker;
  }

  /** Where it comes from. */
  public Source source() {
    return source;
  }

  /** Who makes it; the client, if another node forwards it. */
  public Caller caller() {
    return source.caller();
  }

  public Request request() {
    return request;
  }

  /** The deadline on the node's ticker. */
  public long deadlineNanos() {
    return deadlineNanos;
  }

  /** Time until the deadline; zero or less after it. */
  public long remainingNanos() {
    return deadlineNanos - ticker.nanos();
  }

  /** Whether the caller no longer waits for the answer. */
  public synchronized boolean cancelled() {
    return cancelled;
  }

  /** Runs {@code action} when the call is cancelled, or at once if it was. */
  public void onCancel(Runnable action) {
    synchronized (this) {
      if (!cancelled) {
        onCancel.add(action);
        return;
      }
    }
    action.run();
  }

  /** The caller no longer waits for the answer. */
  public void cancel() {
    List<Runnable> actions;
    synchronized (this) {
      cancelled = true;
      actions = List.copyOf(onCancel);
      onCancel.clear();
    }
    actions.forEach(Runnable::run);
  }
}
