// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.transport.CallPipeline.TransportThread;
import io.grpc.ClientStreamTracer;
import io.grpc.Metadata;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Tells a silent connection from a slow one. A call has stalled if neither it nor any other slow
 * work on its connection has made progress for the call's stall timeout. Thread-safe.
 *
 * <p>Fast responses and responses to later calls are not progress: a node with a hung disk still
 * serves stale reads, and a proxy may pass other calls to other nodes.
 */
final class StallDetector extends ClientStreamTracer.Factory {
  /** A message that is still arriving after this time shows a slow link. */
  private static final long SLOW_MESSAGE_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /** A call was slow if it took its stall timeout divided by this. */
  private static final int SLOW_CALL_PART = 4;

  /** Calls that are sent within this time may be answered in any order. */
  private static final long BURST_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private final TransportThread loop;
  private final Scheduler scheduler;

  /** A client's calls have the same stall timeout, so the oldest one is due first. */
  private final Set<OutgoingCall<?, ?>> calls = new LinkedHashSet<>();

  private boolean checkScheduled;
  private volatile long progressNanos;

  // The slow call that was answered last.
  private long slowSentNanos;
  private long slowAnsweredNanos;

  StallDetector(TransportThread loop, Scheduler scheduler) {
    this.loop = loop;
    this.scheduler = scheduler;
    this.progressNanos = scheduler.nanoTime();
    this.slowSentNanos = progressNanos;
    this.slowAnsweredNanos = progressNanos;
  }

  /** Starts to monitor a call that is about to be sent. */
  synchronized void add(OutgoingCall<?, ?> call, long stallNanos) {
    call.stalls = this;
    call.stallNanos = stallNanos;
    call.sentNanos = scheduler.nanoTime();
    calls.add(call);
    if (!checkScheduled) {
      checkScheduled = true;
      loop.schedule(stallNanos, this::check);
    }
  }

  synchronized void remove(OutgoingCall<?, ?> call, boolean answered) {
    calls.remove(call);
    if (answered && scheduler.nanoTime() - call.sentNanos >= call.stallNanos / SLOW_CALL_PART) {
      slowSentNanos = call.sentNanos;
      slowAnsweredNanos = scheduler.nanoTime();
    }
  }

  synchronized @Nullable OutgoingCall<?, ?> oldest() {
    return calls.isEmpty() ? null : calls.iterator().next();
  }

  void progressed() {
    progressNanos = scheduler.nanoTime();
  }

  private void check() {
    for (OutgoingCall<?, ?> call = nextStalled(); call != null; call = nextStalled()) {
      if (call.pipeline != null) {
        call.pipeline.stopCounting(call);
      }
      call.stalled();
    }
  }

  /** Removes and returns the oldest call if it has stalled. Otherwise schedules the next check. */
  private synchronized @Nullable OutgoingCall<?, ?> nextStalled() {
    Iterator<OutgoingCall<?, ?>> oldestFirst = calls.iterator();
    if (!oldestFirst.hasNext()) {
      checkScheduled = false;
      return null;
    }
    OutgoingCall<?, ?> oldest = oldestFirst.next();
    long now = scheduler.nanoTime();
    long silentNanos = Math.min(now - oldest.sentNanos, now - progressNanos);
    if (slowSentNanos - oldest.sentNanos <= BURST_NANOS) {
      silentNanos = Math.min(silentNanos, now - slowAnsweredNanos);
    }
    if (silentNanos < oldest.stallNanos) {
      loop.schedule(oldest.stallNanos - silentNanos, this::check);
      return null;
    }
    oldestFirst.remove();
    return oldest;
  }

  @Override
  public ClientStreamTracer newClientStreamTracer(
      ClientStreamTracer.StreamInfo info, Metadata headers) {
    return new ClientStreamTracer() {
      private long messageBeganNanos;

      @Override
      public void inboundMessage(int number) {
        messageBeganNanos = scheduler.nanoTime();
      }

      @Override
      public void inboundWireSize(long bytes) {
        if (scheduler.nanoTime() - messageBeganNanos >= SLOW_MESSAGE_NANOS) {
          progressed();
        }
      }
    };
  }
}
