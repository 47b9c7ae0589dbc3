// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import dev.stele.snapshot.FactBlock.FactReader;
import dev.stele.snapshot.Frame.FrameReader;
import dev.stele.snapshot.SnapshotException.Problem;
import dev.stele.snapshot.internal.NativeLoader;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Reads a snapshot in one pass, holding one block in memory. Do not rely on any fact before {@link
 * #next} has returned empty: only then is it certain that the file is complete and undamaged. Not
 * thread-safe. It blocks when the stream does.
 *
 * <pre>{@code
 * try (SnapshotReader reader = SnapshotReader.open(file)) {
 *   for (Optional<SnapshotFact> fact = reader.next(); fact.isPresent(); fact = reader.next()) {
 *     System.out.println(fact.get().key());
 *   }
 * }
 * }</pre>
 */
public final class SnapshotReader implements AutoCloseable {
  private static final int BUFFER_BYTES = 256 << 10;

  private final InputStream stream;
  private final FrameReader in;
  private final SnapshotHeader header;
  private final long snapshot;
  private FactReader facts = new FactReader(new byte[0], new long[0], false, new byte[0], 0);
  private int blocks;
  private long count;
  private Optional<SnapshotSummary> summary = Optional.empty();

  /**
   * Reads the header. Closing this closes {@code stream}; if the stream is not a snapshot, it is
   * closed at once.
   *
   * @throws SnapshotException if the stream is empty, not a snapshot, from a newer release, or
   *     damaged
   */
  public SnapshotReader(InputStream stream) throws IOException {
    this.stream = stream;
    this.in = new FrameReader(new BufferedInputStream(stream, BUFFER_BYTES), 0);
    try {
      int format = in.readPreface();
      Frame first = in.next();
      if (first.type() != Frame.Type.HEADER || first.number() != 0) {
        throw new SnapshotException(Problem.MIXED, first.offset(), "its header is missing");
      }
      snapshot = first.snapshot();
      header = KeyValueText.parse(first.payload(), first.offset()).header(format);
    } catch (IOException | RuntimeException e) {
      stream.close();
      throw e;
    }
  }

  /** Opens a file. */
  public static SnapshotReader open(Path file) throws IOException {
    NativeLoader.offer(file);
    return new SnapshotReader(Files.newInputStream(file));
  }

  public SnapshotHeader header() {
    return header;
  }

  /**
   * Returns the next fact in key order; empty when all facts were read and the end of the file has
   * confirmed them.
   *
   * @throws SnapshotException if the file is damaged or incomplete
   */
  public Optional<SnapshotFact> next() throws IOException {
    while (!facts.hasNext()) {
      if (summary.isPresent()) {
        return Optional.empty();
      }
      Frame frame = in.next();
      if (frame.snapshot() != snapshot
          || frame.number() != blocks + 1
          || frame.type() == Frame.Type.HEADER) {
        throw misplaced(frame);
      }
      if (frame.type() == Frame.Type.END) {
        summary = Optional.of(confirmed(frame));
      } else {
        blocks++;
        facts =
            new FactReader(
                FrameReader.plain(frame),
                BlockTimes.read(frame),
                header.isNamed(),
                facts.lastKey(),
                frame.offset());
      }
    }
    count++;
    return Optional.of(facts.next());
  }

  /** The summary at the end of the file; empty until {@link #next} has returned empty. */
  public Optional<SnapshotSummary> summary() {
    return summary;
  }

  /** The position in the file, in bytes. */
  public long offset() {
    return in.offset();
  }

  @Override
  public void close() throws IOException {
    stream.close();
  }

  private SnapshotException misplaced(Frame frame) {
    return new SnapshotException(
        Problem.MIXED,
        frame.offset(),
        frame.snapshot() != snapshot
            ? "a block belongs to another snapshot"
            : "found block " + frame.number() + " where block " + (blocks + 1) + " was expected");
  }

  private SnapshotSummary confirmed(Frame end) throws IOException {
    KeyValueText lines = KeyValueText.parse(end.payload(), end.offset());
    String sha256 = lines.value("sha256");
    if (lines.number("facts") != count
        || lines.number("blocks") != blocks
        || !sha256.equals(in.sha256())) {
      throw new SnapshotException(
          Problem.MIXED, end.offset(), "the contents do not match the trailer");
    }
    if (!in.isAtEnd()) {
      throw new SnapshotException(
          Problem.DAMAGED, in.offset(), "unexpected data after the trailer");
    }
    return new SnapshotSummary(count, blocks, in.offset(), sha256);
  }
}
