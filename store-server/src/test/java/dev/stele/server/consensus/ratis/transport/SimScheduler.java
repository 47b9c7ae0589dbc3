// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.EnumSet;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/** The time, the randomness and the trace of one simulation, which runs on one thread. */
final class SimScheduler {
  private static final int TRACE_LINES = 40;

  final SplittableRandom random;
  final Set<Situation> reached = EnumSet.noneOf(Situation.class);
  private final PriorityQueue<Event> events = new PriorityQueue<>();
  private final Deque<String> trace = new ArrayDeque<>();
  private @Nullable Throwable failure;
  private long millis;
  private long order;

  SimScheduler(long seed) {
    random = new SplittableRandom(seed);
  }

  interface Step {
    void run() throws Exception;
  }

  private record Event(long millis, long order, Step step) implements Comparable<Event> {
    @Override
    public int compareTo(Event other) {
      return millis == other.millis
          ? Long.compare(order, other.order)
          : Long.compare(millis, other.millis);
    }
  }

  long millis() {
    return millis;
  }

  long nanos() {
    return millis * 1_000_000;
  }

  boolean chance(int percent) {
    return random.nextInt(100) < percent;
  }

  void after(long delayMillis, Step step) {
    events.add(new Event(millis + Math.max(0, delayMillis), order++, step));
  }

  /** Runs the next event, and then {@code check}. */
  void step(Runnable check) throws Throwable {
    Event next = events.remove();
    millis = next.millis();
    next.step().run();
    check.run();
    if (failure != null) {
      throw failure;
    }
  }

  /** Ends the run after this step. Thrown at once, the failure could be lost in a future. */
  void fail(Throwable why) {
    if (failure == null) {
      failure = why;
    }
  }

  void trace(String line) {
    if (trace.size() == TRACE_LINES) {
      trace.remove();
    }
    trace.add(millis + " ms: " + line);
  }

  String trace() {
    return String.join("\n", trace);
  }
}
