// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import dev.stele.cli.CliException;
import dev.stele.cli.Durations;
import dev.stele.cli.Terminal;
import dev.stele.cli.etcd.ImportFile.Imported;
import dev.stele.cli.output.FactProgress;
import dev.stele.client.error.Reason;
import dev.stele.proto.etcd.KeyValue;
import dev.stele.snapshot.Recipients;
import dev.stele.snapshot.WholeFile;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** The steps of an import: copy, follow until the writes stop, verify and write. Used once. */
final class EtcdImport {
  private static final long POLL_MILLIS = 200;
  private static final int PROGRESS_EVERY_KEYS = 50;

  private final EtcdSource source;
  private final LocalCopy copy;
  private final Terminal terminal;
  private final Recipients recipients;

  /** A client wrote while the file was being written, which abandons that file. */
  private static final class WritesResumedException extends IOException {
    private static final long serialVersionUID = 1;
  }

  EtcdImport(EtcdSource source, LocalCopy copy, Terminal terminal, Recipients recipients) {
    this.source = source;
    this.copy = copy;
    this.terminal = terminal;
    this.recipients = recipients;
  }

  /** Creates {@code file}, which exists only if this returns. */
  Imported run(Path file, Duration quietPeriod, Duration wait)
      throws IOException, InterruptedException {
    long revision = source.revision();
    try (FactProgress progress = new FactProgress(terminal)) {
      copy.load(counted(new KeyPages(source, revision), progress, "copied %,d keys"));
    }
    // Checked now, so that the operator does not stop the clients for an import that must fail.
    long keys = ImportLimits.require(copy.read(), source.leaseIds().size());
    say(String.format(Locale.ROOT, "copied %,d keys at revision %d", keys, revision));
    say(
        "stop etcd's clients now; the import finishes after "
            + Durations.show(quietPeriod)
            + " without a write");
    long deadline = System.nanoTime() + wait.toNanos();
    try (ChangeFeed feed = new ChangeFeed(source, copy, revision)) {
      while (true) {
        awaitQuiet(feed, quietPeriod, wait, deadline);
        try {
          return finish(file, feed);
        } catch (WritesResumedException e) {
          say("a client wrote " + ImportLimits.show(feed.lastWritten()) + "; waiting again");
          requireTimeLeft(feed, wait, deadline);
        }
      }
    }
  }

  private void awaitQuiet(ChangeFeed feed, Duration quietPeriod, Duration wait, long deadline)
      throws IOException, InterruptedException {
    long quietSince = System.nanoTime();
    try (FactProgress progress = new FactProgress(terminal)) {
      while (true) {
        long writes = feed.writes();
        long revision = feed.catchUp();
        if (feed.writes() != writes) {
          requireTimeLeft(feed, wait, deadline);
          quietSince = System.nanoTime();
        }
        Duration quiet = Duration.ofNanos(System.nanoTime() - quietSince);
        if (quiet.compareTo(quietPeriod) >= 0) {
          return;
        }
        progress.show(
            "following etcd at revision %d; no write for %d s%s",
            revision,
            quiet.toSeconds(),
            feed.writes() == 0 ? "" : "; last written: " + ImportLimits.show(feed.lastWritten()));
        TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
      }
    }
  }

  private static void requireTimeLeft(ChangeFeed feed, Duration wait, long deadline) {
    if (System.nanoTime() - deadline > 0) {
      throw CliException.etcdBusy(
          "etcd's clients are still writing after %s, most recently the key %s"
              .formatted(Durations.show(wait), ImportLimits.show(feed.lastWritten())));
    }
  }

  private Imported finish(Path file, ChangeFeed feed) throws IOException {
    // The file contains every secret that etcd does.
    return WholeFile.write(
        file,
        recipients.encrypting(out -> {
          try {
            return write(out, feed);
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("the import was interrupted");
          }
        }));
  }

  private Imported write(OutputStream out, ChangeFeed feed)
      throws IOException, InterruptedException {
    long writes = feed.writes();
    // Leases first: one that expires meanwhile then has no keys left at the revision below.
    SortedMap<Long, Long> leases = leases();
    long revision = catchUpWithoutWrites(feed, writes);
    long keys = ImportLimits.require(copy.read(), leases.size());
    say(String.format(Locale.ROOT, "verifying %,d keys at revision %d", keys, revision));
    ImportFacts facts = new ImportFacts(UUID.randomUUID(), Instant.now(), revision, leases);
    if (source.requiresUsers()) {
      facts.enforce(Map.of());
    }
    try (ImportFile file = new ImportFile(out, facts);
        FactProgress progress = new FactProgress(terminal)) {
      Entries own = copy.read();
      Entries etcd = counted(new KeyPages(source, revision), progress, "verified %,d keys");
      for (KeyValue entry = verified(own, etcd); entry != null; entry = verified(own, etcd)) {
        file.add(entry);
      }
      // Leases that expire from here on are in the file with their keys, and expire in Stele.
      catchUpWithoutWrites(feed, writes);
      return file.finish();
    }
  }

  private static long catchUpWithoutWrites(ChangeFeed feed, long writes)
      throws IOException, InterruptedException {
    long revision = feed.catchUp();
    if (feed.writes() != writes) {
      throw new WritesResumedException();
    }
    return revision;
  }

  /** The granted TTL of each lease, in the order of the leases' names. */
  private SortedMap<Long, Long> leases() throws InterruptedException {
    SortedMap<Long, Long> leases = new TreeMap<>(Long::compareUnsigned);
    try (FactProgress progress = new FactProgress(terminal)) {
      for (long id : source.leaseIds()) {
        long ttl = source.grantedTtl(id);
        if (ttl > 0) {
          leases.put(id, ttl);
        }
        progress.show("copied %,d leases", leases.size());
      }
    }
    return leases;
  }

  /** The next entry, which must have the same value, revisions, version and lease in both. */
  static @Nullable KeyValue verified(Entries own, Entries etcd)
      throws IOException, InterruptedException {
    KeyValue copied = own.next();
    KeyValue original = etcd.next();
    if (copied == null ? original == null : copied.equals(original)) {
      return copied;
    }
    throw new CliException(
            Reason.CORRUPT,
            "the copy differs from etcd: the copy has %s, but etcd has %s"
                .formatted(describe(copied), describe(original)),
            null)
        .withAdvice(
            "No file was created. Check etcd with 'etcdctl endpoint hashkv --cluster', then stop"
                + " its clients and run the import again.");
  }

  private static String describe(@Nullable KeyValue entry) {
    return entry == null
        ? "no further key"
        : ImportLimits.show(entry.getKey()) + " at mod revision " + entry.getModRevision();
  }

  private static Entries counted(Entries entries, FactProgress progress, String format) {
    AtomicLong count = new AtomicLong();
    return () -> {
      KeyValue entry = entries.next();
      if (entry != null && count.incrementAndGet() % PROGRESS_EVERY_KEYS == 0) {
        progress.show(format, count.get());
      }
      return entry;
    };
  }

  private void say(String line) {
    terminal.note(line);
  }
}
