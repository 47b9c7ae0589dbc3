// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.workload;

import dev.stele.client.error.SteleException;
import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.workload.Workers.Worker;
import dev.stele.jepsen.workload.Workload.KeyRotation;
import dev.stele.jepsen.workload.Workload.KeySpace;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Facts that are read and written one by one, or many at once. */
final class RegisterWorkloads {
  private RegisterWorkloads() {}

  /**
   * Single facts that are read, written, deleted, and written on a condition. Every value is
   * written once.
   */
  static final class RegisterWorkload implements Workload {
    private static final int KEYS = 4;
    private static final int OPERATIONS_OF_A_KEY = 150;

    /**
     * The other processes only read. At a node that is cut off, a process that also writes would
     * spend its time waiting for writes, and miss stale reads.
     */
    private static final int WRITERS = 5;

    /**
     * Part of each phase has no writes. Only then is a leader wrong that skips its quorum check
     * when nothing was committed.
     */
    private static final long PHASE_NANOS = TimeUnit.SECONDS.toNanos(4);

    private static final long QUIET_NANOS = TimeUnit.SECONDS.toNanos(2);

    /**
     * The pause between reads of keys in use, so that a key's history stays short enough to be
     * checked.
     */
    private static final long LONGEST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final KeySpace space;
    private final KeyRotation rotation = new KeyRotation(KEYS, OPERATIONS_OF_A_KEY);
    private final AtomicLong values = new AtomicLong();

    /** The last value that a process read or wrote of each key in use, for conditions. */
    private final AtomicReferenceArray<@Nullable Seen> seen = new AtomicReferenceArray<>(KEYS);

    private record Seen(long key, @Nullable String value, long modified) {}

    RegisterWorkload(KeySpace space) {
      this.space = space;
    }

    @Override
    public void act(Worker worker) {
      if (worker.number() >= WRITERS || worker.now() % PHASE_NANOS < QUIET_NANOS) {
        read(worker, rotation.current(worker.random()));
        LockSupport.parkNanos(worker.random().nextLong(LONGEST_PAUSE_NANOS));
        return;
      }
      long number = rotation.next(worker.random());
      Seen known = seen.get((int) (number % KEYS));
      boolean isKnown = known != null && known.key() == number;
      int roll = worker.random().nextInt(100);
      if (roll < 45 || (roll >= 70 && !isKnown)) {
        read(worker, number);
      } else if (roll < 67) {
        write(worker, number);
      } else if (roll < 70) {
        delete(worker, number);
      } else if (known != null && roll < 85 && known.modified() > 0) {
        writeIf(worker, number, known.modified());
      } else if (known != null) {
        cas(worker, number, known.value());
      }
    }

    private static String name(long number) {
      return "r" + number;
    }

    private void remember(long number, @Nullable String value, long modified) {
      seen.set((int) (number % KEYS), new Seen(number, value, modified));
    }

    private void read(Worker worker, long number) {
      String name = name(number);
      long call = worker.now();
      try {
        Store.Read read = worker.store().get(space.path(name));
        worker.ok(call, new Action.Read(name, read.value(), read.modified()), read.answer());
        remember(number, read.value(), read.modified());
      } catch (SteleException failure) {
        worker.unread(call, new Action.Read(name, null, 0), failure);
      }
    }

    private void write(Worker worker, long number) {
      String value = Long.toString(values.incrementAndGet());
      Action write = new Action.Write(name(number), value);
      long call = worker.now();
      try {
        Store.Answer written = worker.store().put(space.path(name(number)), value);
        worker.ok(call, write, written);
        remember(number, value, written.revision());
      } catch (SteleException failure) {
        worker.unwritten(call, write, failure);
      }
    }

    private void delete(Worker worker, long number) {
      Action delete = new Action.Write(name(number), null);
      long call = worker.now();
      try {
        worker.ok(call, delete, worker.store().delete(space.path(name(number))));
        remember(number, null, 0);
      } catch (SteleException failure) {
        worker.unwritten(call, delete, failure);
      }
    }

    private void writeIf(Worker worker, long number, long modified) {
      String value = Long.toString(values.incrementAndGet());
      String name = name(number);
      long call = worker.now();
      try {
        Store.Committed result = worker.store().putIf(space.path(name), modified, value);
        Action answer = new Action.WriteIf(name, modified, value, result.succeeded());
        worker.ok(call, answer, result.answer());
        if (result.succeeded()) {
          remember(number, value, result.answer().revision());
        }
      } catch (SteleException failure) {
        worker.unwritten(call, new Action.WriteIf(name, modified, value, false), failure);
      }
    }

    private void cas(Worker worker, long number, @Nullable String expected) {
      String value = Long.toString(values.incrementAndGet());
      String name = name(number);
      String key = space.path(name);
      long call = worker.now();
      try {
        Store.Committed result =
            worker
                .store()
                .txn(
                    List.of(new Store.HasValue(key, expected)),
                    List.of(new Store.Step(key, value)));
        worker.ok(call, new Action.Cas(name, expected, value, result.succeeded()), result.answer());
        if (result.succeeded()) {
          remember(number, value, result.answer().revision());
        }
      } catch (SteleException failure) {
        worker.unwritten(call, new Action.Cas(name, expected, value, false), failure);
      }
    }
  }

  /**
   * Large requests: each fills, empties or lists a whole shelf of large facts. A shelf has one
   * value or none, like a register, and is checked as one. A read that finds it half full returns a
   * value that was never written.
   */
  static final class BulkWorkload implements Workload {
    private static final int FACTS = 64;
    private static final int BODY_BYTES = 7_000;
    private static final int SHELVES = 2;
    private static final int OPERATIONS_OF_A_SHELF = 100;

    /** Leaves time for the other workloads: each request writes or reads half a MiB. */
    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(400);

    /**
     * The process that writes whenever the others have not for {@link #PROBE_NANOS}. Otherwise the
     * recovery check could measure a run of reads and deletes.
     */
    private static final int PROBER = 2;

    private static final long PROBE_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final KeySpace space;
    private final KeyRotation rotation = new KeyRotation(SHELVES, OPERATIONS_OF_A_SHELF);
    private final AtomicLong values = new AtomicLong();
    private final AtomicLong probes = new AtomicLong();

    /** When a large write was last acknowledged; 0 before the first. */
    private volatile long filledNanos;

    BulkWorkload(KeySpace space) {
      this.space = space;
    }

    @Override
    public boolean usesDefaultTimeout(int process) {
      return process == PROBER;
    }

    @Override
    public void act(Worker worker) {
      if (worker.number() != PROBER) {
        useShelf(worker, "s" + rotation.next(worker.random()));
      } else if (worker.now() - filledNanos > PROBE_NANOS) {
        // On a shelf of its own, it cannot hide a half-written one.
        fill(worker, "probe" + probes.getAndIncrement() / OPERATIONS_OF_A_SHELF);
      }
      LockSupport.parkNanos(worker.random().nextLong(2 * PAUSE_NANOS));
    }

    private void useShelf(Worker worker, String shelf) {
      int roll = worker.random().nextInt(100);
      if (roll < 40) {
        fill(worker, shelf);
      } else if (roll < 60) {
        empty(worker, shelf);
      } else {
        read(worker, shelf);
      }
    }

    @Override
    public void conclude(Worker worker) {
      // A run without faults has no recovery check.
      if (filledNanos == 0) {
        throw new IllegalStateException("shelf: no large write succeeded");
      }
    }

    private String prefix(String shelf) {
      return space.path(shelf + "/");
    }

    private void fill(Worker worker, String shelf) {
      String value = Long.toString(values.incrementAndGet());
      String body = value + " " + "\0".repeat(BODY_BYTES - value.length() - 1);
      List<Store.Step> puts =
          IntStream.range(0, FACTS).mapToObj(i -> new Store.Step(prefix(shelf) + i, body)).toList();
      Action write = new Action.Write(shelf, value);
      long call = worker.now();
      try {
        worker.ok(call, write, worker.store().txn(List.of(), puts).answer());
        filledNanos = worker.now();
      } catch (SteleException failure) {
        worker.unwritten(call, write, failure);
      }
    }

    private void empty(Worker worker, String shelf) {
      Action delete = new Action.Write(shelf, null);
      long call = worker.now();
      try {
        worker.ok(call, delete, worker.store().deleteAll(prefix(shelf)));
      } catch (SteleException failure) {
        worker.unwritten(call, delete, failure);
      }
    }

    private void read(Worker worker, String shelf) {
      long call = worker.now();
      try {
        Store.Listed read = worker.store().values(prefix(shelf));
        worker.ok(call, new Action.Read(shelf, value(read.items()), 0), read.answer());
      } catch (SteleException failure) {
        worker.unread(call, new Action.Read(shelf, null, 0), failure);
      }
    }

    /** The value of all facts; if they differ, a text that was never written. */
    private static @Nullable String value(List<String> facts) {
      if (facts.isEmpty()) {
        return null;
      }
      SortedSet<String> values = new TreeSet<>();
      for (String text : facts) {
        values.add(text.substring(0, text.indexOf(' ')));
      }
      return facts.size() == FACTS && values.size() == 1
          ? values.first()
          : facts.size() + " facts of " + values;
    }
  }
}
