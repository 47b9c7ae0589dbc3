// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place;

import dev.stele.snapshot.FileFailure;
import dev.stele.snapshot.SnapshotException;
import dev.stele.snapshot.SnapshotHeader;
import dev.stele.snapshot.SnapshotReader;
import dev.stele.snapshot.SnapshotSummary;
import dev.stele.snapshot.place.PassedOver.Why;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.NoSuchFileException;
import java.util.Locale;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/** Reads a published snapshot to its end, checks every byte, and passes the bytes on. */
final class VerifyingStream extends FilterInputStream {
  private final OutputStream copy;
  private final LongSupplier nanoTime;
  private final long started;
  private long bytes;

  private VerifyingStream(InputStream in, OutputStream copy, LongSupplier nanoTime) {
    super(in);
    this.copy = copy;
    this.nanoTime = nanoTime;
    this.started = nanoTime.getAsLong();
  }

  /** The header and the summary of a snapshot that was read. */
  record Content(SnapshotHeader header, SnapshotSummary summary) {}

  /** The copy cannot be written. The snapshot itself may be good. */
  private static final class NotWritten extends IOException {
    private static final long serialVersionUID = 1;

    NotWritten(IOException cause) {
      super("cannot write the copy: " + cause.getMessage(), cause);
    }
  }

  /**
   * Copies {@code snapshot} to {@code copy}.
   *
   * @param wanted evaluated after only the header is read
   * @throws UnusableSnapshot if the snapshot does not exist, is damaged, or downloads too slowly
   * @throws IOException if {@code copy} cannot be written
   */
  static Content copy(
      SnapshotPlace place,
      PublishedSnapshot snapshot,
      OutputStream copy,
      Predicate<SnapshotHeader> wanted,
      LongSupplier nanoTime)
      throws IOException {
    return read(place, snapshot, copy, wanted, nanoTime, VerifyingStream::read);
  }

  /** Reads a snapshot and gives the facts to {@code reading}, which must read all of them. */
  static <T> T read(
      SnapshotPlace place,
      PublishedSnapshot snapshot,
      OutputStream copy,
      Predicate<SnapshotHeader> wanted,
      LongSupplier nanoTime,
      SnapshotCatalogue.Reading<T> reading)
      throws IOException {
    try (SnapshotReader reader =
        new SnapshotReader(new VerifyingStream(place.read(snapshot), copy, nanoTime))) {
      PublishedSnapshot inside = PublishedSnapshot.of(reader.header());
      if (!inside.equals(snapshot)) {
        throw new UnusableSnapshot(Why.MISTAKEN, "it contains " + inside.name());
      }
      if (!wanted.test(reader.header())) {
        throw new UnusableSnapshot(Why.UNWANTED, "it does not match the caller's filter");
      }
      return reading.read(reader);
    } catch (NotWritten e) {
      throw e;
    } catch (IOException e) {
      throw UnusableSnapshot.because(e);
    }
  }

  /** Checks every fact and keeps none. */
  static Content read(SnapshotReader reader) throws IOException {
    boolean more = true;
    while (more) {
      more = reader.next().isPresent();
    }
    return new Content(reader.header(), reader.summary().orElseThrow());
  }

  @Override
  public int read() throws IOException {
    byte[] one = new byte[1];
    return read(one, 0, 1) < 0 ? -1 : one[0] & 0xFF;
  }

  @Override
  public int read(byte[] into, int offset, int length) throws IOException {
    int read = super.read(into, offset, length);
    if (read > 0) {
      bytes += read;
      write(into, offset, read);
    }
    if (nanoTime.getAsLong() - started > Patience.of(bytes).toNanos()) {
      throw new UnusableSnapshot(
          Why.SLOW,
          String.format(Locale.ROOT, "%,d bytes took more than %s", bytes, Patience.of(bytes)));
    }
    return read;
  }

  private void write(byte[] some, int offset, int length) throws IOException {
    try {
      copy.write(some, offset, length);
    } catch (IOException e) {
      throw new NotWritten(e);
    }
  }

  /** A published snapshot cannot be used. */
  static final class UnusableSnapshot extends IOException {
    private static final long serialVersionUID = 1;

    private final Why why;

    UnusableSnapshot(Why why, String message) {
      super(message);
      this.why = why;
    }

    /** Finds out why reading a snapshot failed. */
    static UnusableSnapshot because(IOException failure) {
      if (failure instanceof UnusableSnapshot known) {
        return known;
      }
      UnusableSnapshot unusable = new UnusableSnapshot(reason(failure), FileFailure.text(failure));
      unusable.initCause(failure);
      return unusable;
    }

    private static Why reason(IOException failure) {
      if (failure instanceof SnapshotException wrong) {
        return switch (wrong.problem()) {
          case NEWER -> Why.NEWER_FORMAT;
          case ENCRYPTED, COMPRESSED -> Why.UNREADABLE;
          default -> Why.DAMAGED;
        };
      }
      return failure instanceof NoSuchFileException ? Why.MISSING : Why.UNREADABLE;
    }

    Why why() {
      return why;
    }
  }
}
