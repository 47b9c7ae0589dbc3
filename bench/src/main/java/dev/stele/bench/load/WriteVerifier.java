// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import dev.stele.bench.load.LoadReport.Verification;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Processes every key once, before or after the load: writes it, deletes it, or compares its
 * history with the responses that the clients received. Failed calls are retried for a limited
 * time.
 */
final class WriteVerifier {
  /** How long failed calls are retried while none succeeds. */
  static final Duration RETRY = Duration.ofSeconds(60);

  /**
   * A busy node may read only ten pages per second, so more requests would miss their deadlines.
   */
  static final int HISTORIES_AT_ONCE = 16;

  /** Keys named in a report. */
  static final int EXAMPLES_MAX = 10;

  private final LoadOptions options;
  private final List<Driver> connections;
  private final LoadRunner runner;

  WriteVerifier(LoadOptions options, List<Driver> connections, LoadRunner runner) {
    this.options = options;
    this.connections = connections;
    this.runner = runner;
  }

  /**
   * Writes every key.
   *
   * @throws IOException when a key could not be written
   */
  void writeAll(long run) throws InterruptedException, IOException {
    byte[] value = ValueHeader.value(run, 0, options.valueBytes());
    List<@Nullable Long> revisions =
        each(LoadRunner.SWEEP_CLIENTS, index -> connection(index).put(options.key(index), value));
    long missing = revisions.stream().filter(revision -> revision == null).count();
    if (missing > 0) {
      throw new IOException(missing + " keys could not be written in " + RETRY.toSeconds() + " s");
    }
  }

  /** Compares the history of every key with the responses that its client received. */
  Verification verify(long run, List<KeyWrites> writes) throws InterruptedException, IOException {
    Map<Integer, String> lastFailures = new ConcurrentHashMap<>();
    List<KeyWrites.@Nullable HistoryCheck> checks =
        each(
            HISTORIES_AT_ONCE,
            index ->
                check(index, run, writes.get(index))
                    .whenComplete((history, failure) ->
                        lastFailures.compute(
                            index,
                            (key, before) ->
                                failure == null ? null : Failure.of(failure).reason())));
    Map<KeyWrites.Verdict, Integer> counts = new EnumMap<>(KeyWrites.Verdict.class);
    List<String> examples = new ArrayList<>();
    int unread = 0;
    long unknownDone = 0;
    long unknownNotDone = 0;
    for (int index = 0; index < writes.size(); index++) {
      KeyWrites.HistoryCheck history = checks.get(index);
      String trouble = null;
      if (history == null) {
        unread++;
        trouble = "UNREAD (" + lastFailures.getOrDefault(index, "no time was left") + ")";
      } else {
        KeyWrites.Verdict verdict = history.verdict();
        counts.merge(verdict, 1, Integer::sum);
        trouble = verdict == KeyWrites.Verdict.KEPT ? null : verdict.name();
        unknownDone += history.unknownDone();
        unknownNotDone += history.unknownNotDone();
      }
      if (trouble != null && examples.size() < EXAMPLES_MAX) {
        examples.add(options.key(index) + " " + trouble);
      }
    }
    return new Verification(
        writes.size(),
        writes.stream().mapToLong(KeyWrites::acknowledged).sum(),
        unknownDone,
        unknownNotDone,
        counts.getOrDefault(KeyWrites.Verdict.LOST, 0),
        counts.getOrDefault(KeyWrites.Verdict.TWICE, 0),
        counts.getOrDefault(KeyWrites.Verdict.PHANTOM, 0),
        counts.getOrDefault(KeyWrites.Verdict.WENT_BACK, 0),
        counts.getOrDefault(KeyWrites.Verdict.FOREIGN, 0),
        unread,
        List.copyOf(examples));
  }

  /**
   * Deletes what {@code run} wrote if it is still the latest value, and nothing else.
   *
   * @return how many keys are left unchecked, because the store did not answer
   */
  long deleteWritten(long run) throws InterruptedException, IOException {
    List<@Nullable Boolean> checked =
        each(LoadRunner.SWEEP_CLIENTS, index -> deleteWritten(index, run));
    return checked.stream().filter(done -> done == null).count();
  }

  private CompletableFuture<Boolean> deleteWritten(int index, long run) {
    Driver driver = connection(index);
    String key = options.key(index);
    return driver
        .get(key, true)
        .thenCompose(found -> delete(driver, key, found, run))
        .exceptionallyCompose(WriteVerifier::absent);
  }

  private static CompletableFuture<Boolean> delete(
      Driver driver, String key, Found found, long run) {
    return ValueHeader.sequence(run, found.value()).isPresent()
        ? driver.delete(key, found.revision()).thenApply(deleted -> true)
        : CompletableFuture.completedFuture(false);
  }

  private static CompletableFuture<Boolean> absent(Throwable failure) {
    return Failure.cause(failure) instanceof NoSuchElementException
        ? CompletableFuture.completedFuture(false)
        : CompletableFuture.failedFuture(failure);
  }

  /** Each attempt starts over: one that failed halfway has already seen some changes. */
  private CompletableFuture<KeyWrites.HistoryCheck> check(int index, long run, KeyWrites written) {
    KeyWrites.HistoryCheck history = written.check(run);
    return connection(index).history(options.key(index), history::visit).thenApply(all -> history);
  }

  private Driver connection(int index) {
    return connections.get(index % connections.size());
  }

  /** The result for each key; null where all tries failed. */
  private <T> List<@Nullable T> each(int atOnce, IntFunction<CompletableFuture<T>> call)
      throws InterruptedException, IOException {
    List<@Nullable T> results = new ArrayList<>();
    for (int index = 0; index < options.keys(); index++) {
      results.add(null);
    }
    // No two calls for one key are in flight together, and all complete before the results are
    // read.
    while (true) {
      int[] open =
          IntStream.range(0, options.keys()).filter(key -> results.get(key) == null).toArray();
      IntFunction<CompletableFuture<?>> one =
          number ->
              call.apply(open[number]).thenAccept(result -> results.set(open[number], result));
      int done = runner.forEach(0, open.length, atOnce, one, RETRY);
      if (done == 0 || done == open.length) {
        return results;
      }
    }
  }

  /**
   * The writes of one key, and the responses that its client received. One client writes the key,
   * one write at a time, and each value is unique. So the key's history shows what happened: it
   * must contain every acknowledged write once, no rejected write, and each write of unknown
   * outcome at most once.
   *
   * <p>Not thread-safe: the client's turns and the final check run sequentially.
   */
  static final class KeyWrites {
    private final BitSet unknown = new BitSet();
    private final BitSet refused = new BitSet();
    private int sequence;
    private long ackedRevision = -1;
    private boolean wentBack;

    /** The number of the next write. */
    int next() {
      return sequence++;
    }

    void acknowledge(long revision) {
      // The writes of one key follow one another, so their revisions must grow.
      wentBack |= revision <= ackedRevision;
      ackedRevision = Math.max(ackedRevision, revision);
    }

    void leaveUnknown(int written) {
      unknown.set(written);
    }

    void refuse(int written) {
      refused.set(written);
    }

    long acknowledged() {
      return (long) sequence - unknown.cardinality() - refused.cardinality();
    }

    /** Begins a check of the key's history, after all writes have ended. */
    HistoryCheck check(long run) {
      return new HistoryCheck(run);
    }

    /** Receives the key's changes, newest first, and then gives the verdict. */
    final class HistoryCheck {
      private final long run;
      private final BitSet seen = new BitSet();
      private boolean twice;
      private boolean beforeThisRun;
      private boolean foreign;

      private HistoryCheck(long run) {
        this.run = run;
      }

      void visit(Found change) {
        OptionalLong written = ValueHeader.sequence(run, change.value());
        if (written.isEmpty()) {
          // Values from before this run may be there, but not after values of this run.
          foreign |= seen.isEmpty() && acknowledged() > 0;
          beforeThisRun = true;
          return;
        }
        foreign |= beforeThisRun;
        int which = (int) written.getAsLong();
        twice |= seen.get(which);
        seen.set(which);
      }

      Verdict verdict() {
        if (foreign) {
          return Verdict.FOREIGN;
        }
        if (wentBack) {
          return Verdict.WENT_BACK;
        }
        if (twice) {
          return Verdict.TWICE;
        }
        if (seen.intersects(refused) || seen.length() > sequence) {
          return Verdict.PHANTOM;
        }
        BitSet missing = new BitSet();
        missing.set(0, sequence);
        missing.andNot(seen);
        missing.andNot(refused);
        missing.andNot(unknown);
        return missing.isEmpty() ? Verdict.KEPT : Verdict.LOST;
      }

      /** Writes of unknown outcome that took effect. */
      int unknownDone() {
        BitSet done = (BitSet) unknown.clone();
        done.and(seen);
        return done.cardinality();
      }

      /** Writes of unknown outcome that did not take effect. */
      int unknownNotDone() {
        return unknown.cardinality() - unknownDone();
      }
    }

    enum Verdict {
      /** It has every acknowledged write once, in order, and no refused one. */
      KEPT,
      /** It lacks an acknowledged write. */
      LOST,
      /** A write took effect twice. */
      TWICE,
      /** It has a write that was reported as refused. */
      PHANTOM,
      /** Another program wrote the same key, so the check is impossible. */
      FOREIGN,
      /** A later write got a lower or equal revision. */
      WENT_BACK
    }
  }
}
