// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import dev.stele.server.boot.FaultPolicies.DiskFault;
import dev.stele.server.port.FaultPolicy;
import java.lang.ref.Reference;
import java.lang.ref.ReferenceQueue;
import java.lang.ref.WeakReference;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stops an embedded node at its first fault, while the application continues. The fault may be a
 * full heap, so recording it allocates nothing, and the thread that stops the node already exists.
 */
final class Supervisor implements FaultPolicy, Thread.UncaughtExceptionHandler {
  private static final Logger LOG = LoggerFactory.getLogger(Supervisor.class);

  private static final long POLL_NANOS = 100_000_000;

  /**
   * Freed at a fault, so that the node can stop even if the heap stays full. It leaves space for
   * the array's header, which would take another region of the heap.
   */
  private static final int RESERVE_BYTES = (4 << 20) - 64;

  private static final int PROBE_BYTES = 1 << 10;
  private static final int HEADROOM_BYTES = RESERVE_BYTES / 8;

  /** An application that is still filling the heap would make the stop fail halfway. */
  private static final int CALM_POLLS = 3;

  /** That application would also take the reserve. */
  private static final int ATTEMPTS_WITHOUT_RESERVE = 20;

  private final String nodeId;
  private final Path dataDir;

  private @Nullable String failed;
  private @Nullable Thread died;
  private volatile @Nullable Throwable cause;
  private @Nullable NodeFault fault;
  private boolean logged;

  private final ReferenceQueue<Object> signals = new ReferenceQueue<>();

  /** Ends the wait for a collection. */
  private final Reference<Object> stop = new WeakReference<>(this, signals);

  private volatile boolean dismissed;

  @SuppressWarnings("UnusedVariable") // Only their allocation matters.
  private volatile byte @Nullable [] reserve;

  @SuppressWarnings("UnusedVariable")
  private volatile byte @Nullable [] probe;

  Supervisor(String nodeId, Path dataDir) {
    this.nodeId = nodeId;
    this.dataDir = dataDir;
  }

  /**
   * Starts to supervise a node that has opened. If it already had a fault, it stops at once.
   *
   * @param stopNode is repeated if it runs out of memory
   */
  void start(NodeThreads threads, Runnable stopNode) {
    reserve = new byte[RESERVE_BYTES];
    // Resolving a class allocates, even for a catch clause.
    Class<?>[] unused = {Error.class, OutOfMemoryError.class, InterruptedException.class};
    threads.newThread("stele-supervisor-" + nodeId, () -> run(stopNode)).start();
  }

  @Override
  public void fatal(String what, Throwable thrown) {
    record(what, null, thrown);
  }

  @Override
  public void uncaughtException(Thread dead, Throwable thrown) {
    record(null, dead, thrown);
  }

  private synchronized void record(@Nullable String what, @Nullable Thread dead, Throwable thrown) {
    if (cause == null) {
      failed = what;
      died = dead;
      cause = thrown;
      stop.enqueue();
    }
  }

  /** The first fault. Later ones are usually its consequences. */
  synchronized Optional<NodeFault> first() {
    Throwable thrown = cause;
    if (fault == null && thrown != null) {
      String what;
      if (thrown instanceof OutOfMemoryError) {
        what = "the JVM ran out of memory (" + thrown.getMessage() + ")";
      } else {
        what = died != null ? "thread " + died.getName() + " died" : String.valueOf(failed);
      }
      fault =
          new NodeFault(
              DiskFault.of(what, thrown, dataDir).map(DiskFault::what).orElse(what), thrown);
    }
    return Optional.ofNullable(fault);
  }

  /** Ends the supervision of a node that is stopping. Faults are still recorded. */
  void dismiss() {
    dismissed = true;
    stop.enqueue();
  }

  private void run(Runnable stopNode) {
    while (cause == null && !dismissed) {
      try {
        probeAndAwaitCollection();
      } catch (InterruptedException e) {
        // Only a fault or a dismissal ends the supervision.
      } catch (Error e) {
        uncaughtException(Thread.currentThread(), e);
      }
    }
    boolean scarce = cause instanceof OutOfMemoryError;
    for (int attempt = 0; cause != null; attempt++) {
      try {
        if (attempt == ATTEMPTS_WITHOUT_RESERVE) {
          reserve = null;
        }
        for (int poll = 0; scarce && poll < CALM_POLLS; poll++) {
          pause();
          probe = new byte[HEADROOM_BYTES];
          probe = null;
        }
        reserve = null;
        try {
          logFault();
        } catch (RuntimeException | LinkageError logFailed) {
          // The log is the application's, and may be on the disk that failed. Stop regardless.
        }
        stopNode.run();
        break;
      } catch (OutOfMemoryError stillFull) {
        scarce = true;
      }
    }
    reserve = null;
  }

  /**
   * Libraries swallow an OutOfMemoryError in many places, and are broken afterwards. A garbage
   * collection precedes that error, so the heap needs a probe only after one.
   */
  private void probeAndAwaitCollection() throws InterruptedException {
    Reference<Object> collected = new WeakReference<>(new Object(), signals);
    probe = new byte[PROBE_BYTES];
    try {
      Reference<?> unused = signals.remove();
    } finally {
      Reference.reachabilityFence(collected);
    }
    if (cause == null && !dismissed) {
      Reference<?> unused = signals.remove(POLL_NANOS / 1_000_000);
    }
  }

  private static void pause() {
    LockSupport.parkNanos(POLL_NANOS);
    boolean unused = Thread.interrupted();
  }

  /** Logs the fault once, if there was one. */
  void logFault() {
    Optional<NodeFault> found = first();
    if (found.isPresent() && isFirstLog()) {
      LOG.atError()
          .addKeyValue("node", nodeId)
          .addKeyValue("fault", found.get().what())
          .setCause(found.get().cause())
          .log("stopping the node after a fatal error: {}", found.get().what());
    }
  }

  private synchronized boolean isFirstLog() {
    boolean first = !logged;
    logged = true;
    return first;
  }
}
