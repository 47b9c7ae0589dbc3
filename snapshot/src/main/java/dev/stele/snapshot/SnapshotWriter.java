// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import com.github.luben.zstd.ZstdCompressCtx;
import dev.stele.snapshot.KeyValueText.Digests;
import dev.stele.snapshot.internal.NativeLoader;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/**
 * Writes a snapshot to a stream, in one pass, holding one block in memory. Before {@link #finish}
 * the result is not a snapshot, and readers reject it. Not thread-safe. It blocks when the stream
 * does, and does not close it.
 *
 * <pre>{@code
 * try (SnapshotWriter writer = new SnapshotWriter(out, header)) {
 *   for (SnapshotFact fact : facts) { // in the order of their keys
 *     writer.write(fact);
 *   }
 *   writer.finish();
 * }
 * }</pre>
 */
public final class SnapshotWriter implements AutoCloseable {
  /** The first bytes of a file. */
  static final byte[] MAGIC = {'S', 'T', 'E', 'L', 'E', 'S', 'N', 'P'};

  /** The newest format. Readers reject a higher one. */
  public static final int FORMAT = 3;

  /** The first format that records authors. */
  static final int FORMAT_NAMED = 2;

  /** The first format whose header can ask a restore to keep the leases. */
  static final int FORMAT_KEPT_LEASES = 3;

  /** The size at which a block is complete, in bytes before compression. */
  static final int BLOCK_BYTES = 256 << 10;

  /** The maximum size of a fact, in bytes, which is more than any store accepts. */
  static final int MAX_FACT_BYTES = 4 << 20;

  /** The maximum encoded size of a fact's length and number fields. */
  static final int FACT_SLACK = 8 * 10;

  private static final int COMPRESSION_LEVEL = 3;

  private final OutputStream out;
  private final MessageDigest sha256 = Digests.sha256();

  /** Null if the blocks are not compressed. */
  private final @Nullable ZstdCompressCtx zstd;

  private final FactBlock block;
  private final BlockTimes times = new BlockTimes();
  private final long snapshot;

  private int number;
  private long facts;
  private long bytes;

  /** Writes the header, which determines the file's format. */
  public SnapshotWriter(OutputStream out, SnapshotHeader header) throws IOException {
    this(out, header, true);
  }

  /** A writer of larger files, for whose writing and reading no native library is loaded. */
  public static SnapshotWriter uncompressed(OutputStream out, SnapshotHeader header)
      throws IOException {
    return new SnapshotWriter(out, header, false);
  }

  private SnapshotWriter(OutputStream out, SnapshotHeader header, boolean compresses)
      throws IOException {
    if (compresses) {
      NativeLoader.zstd();
    }
    zstd = compresses ? new ZstdCompressCtx().setLevel(COMPRESSION_LEVEL) : null;
    this.out = out;
    block = new FactBlock(header.isNamed());
    byte[] text = KeyValueText.of(header);
    // The snapshot id depends on the revision and time, so a block is not valid in another file.
    snapshot = ByteBuffer.wrap(Digests.sha256().digest(text)).getLong();
    write(MAGIC);
    write(ByteBuffer.allocate(4).putInt(header.format()).array());
    write(Frame.Type.HEADER, text.length, text);
  }

  /**
   * Adds a fact. Facts must come in the order of their keys' UTF-8 bytes.
   *
   * @throws IllegalArgumentException if the key is not greater than the one before it, or the fact
   *     is larger than 4 MiB
   */
  public void write(SnapshotFact fact) throws IOException {
    block.add(fact);
    times.add(fact.timeMillis());
    facts++;
    if (block.length() >= BLOCK_BYTES) {
      writeBlock();
    }
  }

  /**
   * Completes the snapshot. Nothing may follow. Flushes the stream, but does not sync it to disk.
   */
  public SnapshotSummary finish() throws IOException {
    if (block.length() > 0) {
      writeBlock();
    }
    long blocks = number - 1L;
    String digest = HexFormat.of().formatHex(sha256.digest());
    byte[] text = KeyValueText.of(facts, blocks, digest);
    write(Frame.Type.END, text.length, text);
    out.flush();
    return new SnapshotSummary(facts, blocks, bytes, digest);
  }

  /** Frees memory. Does not close the stream. */
  @Override
  public void close() {
    if (zstd != null) {
      zstd.close();
    }
  }

  private void writeBlock() throws IOException {
    byte[] first = frame(Arrays.copyOf(block.bytes(), block.length()));
    byte[] after = times.finish(this::frame);
    byte[] payload = Arrays.copyOf(first, first.length + after.length);
    System.arraycopy(after, 0, payload, first.length, after.length);
    write(Frame.Type.FACTS, block.length(), payload);
    block.clear();
  }

  private byte[] frame(byte[] content) {
    return zstd == null ? RawFrames.write(content) : zstd.compress(content);
  }

  private void write(Frame.Type type, int plainLength, byte[] payload) throws IOException {
    Frame frame = new Frame(bytes, snapshot, type, number++, plainLength, payload);
    write(frame.head());
    write(payload);
  }

  private void write(byte[] some) throws IOException {
    out.write(some);
    sha256.update(some);
    bytes += some.length;
  }
}
