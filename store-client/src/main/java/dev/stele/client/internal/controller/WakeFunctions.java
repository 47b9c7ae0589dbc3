// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Fact;
import dev.stele.client.Keys;
import dev.stele.client.informer.Change;
import dev.stele.client.internal.background.BackgroundSteps;
import dev.stele.client.internal.codec.UnreadableException;
import dev.stele.client.internal.controller.KeySources.Names;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Calls the {@code wakes} functions of a controller while it has an open term. They are application
 * code, so they run on a work thread: if one call blocks, another thread continues with the other
 * facts. Thread-safe; no lock is held during calls to other components.
 */
final class WakeFunctions {
  /** A call that takes longer no longer delays other facts. */
  static final long SLOW_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** The most threads that may be blocked in such calls. */
  static final int MAX_THREADS = 100;

  /** The most earlier versions of one fact that wait to be mapped. */
  static final int MAX_VERSIONS = 64;

  private static final String START = "start a thread for its wakes functions";

  private final ControllerContext<?> context;
  private final BackgroundSteps steps;
  private final Consumer<BiConsumer<Set<String>, String>> onUnmapped;

  /** At most one entry for each fact and receiver. */
  private final Map<Request, Waiting> waiting = new LinkedHashMap<>();

  /** The facts of scans. They take turns with changes, so that neither backlog delays the other. */
  private final Map<Request, Waiting> scanned = new LinkedHashMap<>();

  private boolean scanIsNext;
  private final Set<Caller> callers = new HashSet<>();
  private @Nullable Caller current;
  private boolean watching;
  private boolean closed;

  /** A scan may have an older state of a fact than a change has, so they are never merged. */
  private record Request(String fact, BiConsumer<Set<String>, String> wake) {}

  /** The changes of one fact, and what receives the keys that they wake. */
  private static final class Waiting {
    private final BiConsumer<Set<String>, String> wake;
    private final boolean ofScan;

    /** A reconciliation may have seen any of them. */
    private final Set<Fact<byte[]>> earlier = new LinkedHashSet<>();

    private Change latest;
    private boolean dropped;

    Waiting(Change change, BiConsumer<Set<String>, String> wake, boolean ofScan) {
      this.ofScan = ofScan;
      this.latest = change;
      this.wake = wake;
    }

    void add(Change change) {
      for (Optional<Fact<byte[]>> version : List.of(latest.after(), change.before())) {
        if (version.isPresent() && !version.equals(change.after())) {
          dropped |= earlier.size() == MAX_VERSIONS;
          if (!dropped) {
            earlier.add(version.get());
          }
        }
      }
      latest = change;
    }
  }

  /** A thread that takes changes for as long as it is the current one. */
  private static final class Caller {
    private final Task task;
    private long tookNanos;
    private @Nullable String fact;

    Caller(long nowNanos) {
      this.task = new Task(nowNanos);
      this.tookNanos = nowNanos;
    }
  }

  /** {@code onUnmapped} gets the receiver of each change that cannot be decoded, or was dropped. */
  WakeFunctions(
      ControllerContext<?> context,
      BackgroundSteps steps,
      Consumer<BiConsumer<Set<String>, String>> onUnmapped) {
    this.onUnmapped = onUnmapped;
    this.context = context;
    this.steps = steps;
  }

  /** Finds the keys that these changes wake, and gives them to {@code wake} later. */
  void add(List<Change> changes, BiConsumer<Set<String>, String> wake, boolean ofScan) {
    List<Change> mapped =
        changes.stream().filter(change -> context.spec().sources().isMapped(change.key())).toList();
    if (mapped.isEmpty()) {
      return;
    }
    synchronized (this) {
      for (Change change : mapped) {
        (ofScan ? scanned : waiting)
            .computeIfAbsent(
                new Request(change.key().text(), wake), key -> new Waiting(change, wake, ofScan))
            .add(change);
      }
    }
    start();
  }

  private void start() {
    Caller caller = new Caller(context.time().nanoTime());
    boolean watches;
    synchronized (this) {
      if (closed || current != null || isDrained() || callers.size() >= MAX_THREADS) {
        return;
      }
      current = caller;
      callers.add(caller);
      watches = !watching;
      watching = true;
    }
    if (watches) {
      context.time().schedule(SLOW_NANOS, this::watch);
    }
    Throwable noThread = caller.task.start(context.threads()::start, () -> callAll(caller));
    if (noThread == null) {
      steps.succeeded(START);
    } else {
      steps.failed(START, noThread);
      leave(caller);
    }
  }

  private void callAll(Caller caller) {
    for (Waiting next = take(caller); next != null; next = take(caller)) {
      Change change = next.latest;
      List<Names> found = new ArrayList<>();
      next.earlier.forEach(fact -> found.add(context.spec().sources().mapped(Optional.of(fact))));
      Names after = context.spec().sources().mapped(change.after());
      found.add(after);
      Set<String> names = new LinkedHashSet<>();
      Throwable failure = null;
      boolean unmapped = next.dropped;
      for (Names some : found) {
        names.addAll(some.valid());
        failure = some.failure() == null ? failure : some.failure();
        unmapped |= some.failure() instanceof UnreadableException;
      }
      // A change that overtook the scan has the last word on whether the fact is a problem.
      if (!next.ofScan || isCurrent(change)) {
        String step = step(change.key().text());
        if (failure != null) {
          steps.failed(step, failure);
        }
        if (after.failure() == null) {
          steps.forget(step);
        }
      }
      next.wake.accept(names, change.traceparent());
      if (unmapped) {
        onUnmapped.accept(next.wake);
      }
    }
  }

  private boolean isCurrent(Change change) {
    Optional<Fact<byte[]>> now = context.informer().view().get(Keys.raw(change.key().text()));
    return now.map(Fact::modRevision).equals(change.after().map(Fact::modRevision));
  }

  synchronized boolean isScanning() {
    return !scanned.isEmpty();
  }

  private synchronized boolean isDrained() {
    return waiting.isEmpty() && scanned.isEmpty();
  }

  private static String step(String fact) {
    return "find the keys that " + fact + " wakes";
  }

  private synchronized @Nullable Waiting take(Caller caller) {
    boolean ofScan = waiting.isEmpty() || (scanIsNext && !scanned.isEmpty());
    Iterator<Waiting> first = (ofScan ? scanned : waiting).values().iterator();
    if (closed || current != caller || !first.hasNext()) {
      leave(caller);
      return null;
    }
    Waiting next = first.next();
    first.remove();
    scanIsNext = !ofScan;
    caller.tookNanos = context.time().nanoTime();
    caller.fact = next.latest.key().text();
    return next;
  }

  private synchronized void leave(Caller caller) {
    callers.remove(caller);
    current = current == caller ? null : current;
  }

  /** Replaces a thread that is slow, and interrupts one that hangs. */
  private void watch() {
    long now = context.time().nanoTime();
    List<Runnable> interrupts = new ArrayList<>();
    boolean again;
    synchronized (this) {
      current = current != null && now - current.tookNanos >= SLOW_NANOS ? null : current;
      for (Caller caller : callers) {
        String fact = caller.fact;
        if (now - caller.tookNanos >= Task.HUNG_NANOS
            && fact != null
            && caller.task.becomesHung(now, 0)) {
          interrupts.add(() -> steps.failed(step(fact), caller.task.interruptAsHung(now)));
        }
      }
      watching = !closed && !(callers.isEmpty() && isDrained());
      again = watching;
    }
    interrupts.forEach(Runnable::run);
    if (again) {
      context.time().schedule(SLOW_NANOS, this::watch);
      start();
    }
  }

  void close() {
    List<Caller> left;
    synchronized (this) {
      closed = true;
      waiting.clear();
      scanned.clear();
      left = List.copyOf(callers);
    }
    left.forEach(caller -> caller.task.interrupt());
  }
}
