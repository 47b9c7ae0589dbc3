// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.port.Ticker;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Limits the memory for what watches have sent and their callers have not taken. One stalled caller
 * costs only a message or two, but a thousand of them could fill the memory.
 *
 * <p>Up to {@code maxBytes}, watches that are behind may read on. Beyond that, they wait for each
 * other, and callers that have taken nothing for {@link #PATIENCE} are disconnected. They can
 * resume where they were. Watches that are not behind never wait. If they make it twice {@code
 * maxBytes}, the caller that has stalled longest is disconnected at once. Thread-safe.
 */
public final class SlowWatchLimiter {
  /** How long a caller may take nothing while others wait. */
  static final Duration PATIENCE = Duration.ofSeconds(2);

  /** The usual size of what a watch that is behind sends at a time. */
  private static final int USUAL_BYTES = 64 << 10;

  private static final String STALLED = "the client stopped reading its watch stream";

  private final long maxBytes;
  private final Ticker ticker;
  private final Counter cut;

  /** Callers that take nothing now. The one that has stalled longest is first. */
  private final Map<Caller, Stall> stalled = new LinkedHashMap<>();

  private final Set<Caller> waiting = new LinkedHashSet<>();
  private long bytes;

  public SlowWatchLimiter(long maxBytes, Ticker ticker, MeterRegistry meters) {
    this.maxBytes = maxBytes;
    this.ticker = ticker;
    Gauge.builder("stele.watch.backlog.bytes", this, SlowWatchLimiter::bytes)
        .description("Bytes sent to watchers that they have not read yet")
        .baseUnit("bytes")
        .register(meters);
    cut =
        Counter.builder("stele.watch.cut")
            .description("Watch streams closed because the client stopped reading")
            .register(meters);
  }

  /** One stream of watches. Its methods must not block. */
  public interface Caller {
    /** Whether it is open, and can take nothing more now. */
    boolean isStalled();

    /** There is room for it again. */
    void roomFound();

    /** Ends the stream, and drops what it has not taken. */
    void cut(String why);
  }

  private record Stall(long sinceNanos, long bytes) {}

  /** Whether {@code caller} may be sent much now. If not, it is called when there is room. */
  public synchronized boolean hasRoom(Caller caller) {
    if (bytes < maxBytes) {
      return true;
    }
    waiting.add(caller);
    return false;
  }

  /** {@code caller} was sent {@code size} bytes, and stalls since then. */
  public void stalls(Caller caller, long size) {
    List<Caller> tooMuch = new ArrayList<>();
    synchronized (this) {
      Stall before = stalled.get(caller);
      stalled.put(
          caller,
          before == null
              ? new Stall(ticker.nanos(), size)
              : new Stall(before.sinceNanos(), before.bytes() + size));
      bytes += size;
      while (bytes > 2 * maxBytes && stalled.size() > 1) {
        tooMuch.add(removeFirst());
      }
    }
    cut(tooMuch);
    if (!caller.isStalled()) {
      // It took them or left meanwhile, and that event is over.
      takes(caller);
    }
  }

  /** {@code caller} takes what it is sent again. */
  public void takes(Caller caller) {
    List<Caller> next;
    synchronized (this) {
      Stall stall = stalled.remove(caller);
      if (stall == null) {
        return;
      }
      bytes -= stall.bytes();
      next = withRoom();
    }
    next.forEach(Caller::roomFound);
  }

  /** {@code caller} has left. */
  public void left(Caller caller) {
    synchronized (this) {
      waiting.remove(caller);
    }
    takes(caller);
  }

  /** Disconnects callers that stall while others wait. To be called regularly. */
  public void sweep() {
    List<Caller> late = new ArrayList<>();
    List<Caller> next;
    synchronized (this) {
      long before = ticker.nanos() - PATIENCE.toNanos();
      while (late.size() < waiting.size()
          && !stalled.isEmpty()
          && stalled.values().iterator().next().sinceNanos() - before <= 0) {
        late.add(removeFirst());
      }
      next = withRoom();
    }
    cut(late);
    next.forEach(Caller::roomFound);
  }

  /** Removes and returns the callers that need not wait any more, in the order of their arrival. */
  private List<Caller> withRoom() {
    List<Caller> next = new ArrayList<>();
    Iterator<Caller> first = waiting.iterator();
    for (long room = maxBytes - bytes; room > 0 && first.hasNext(); room -= USUAL_BYTES) {
      next.add(first.next());
      first.remove();
    }
    return next;
  }

  private Caller removeFirst() {
    Iterator<Map.Entry<Caller, Stall>> first = stalled.entrySet().iterator();
    Map.Entry<Caller, Stall> longest = first.next();
    first.remove();
    bytes -= longest.getValue().bytes();
    return longest.getKey();
  }

  private void cut(List<Caller> callers) {
    callers.forEach(caller -> caller.cut(STALLED));
    cut.increment(callers.size());
  }

  synchronized long bytes() {
    return bytes;
  }
}
