// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import com.github.luben.zstd.Zstd;
import com.github.luben.zstd.ZstdException;
import dev.stele.snapshot.SnapshotException.Problem;
import dev.stele.snapshot.internal.NativeLoader;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.function.UnaryOperator;

/**
 * The times of a block's facts. They follow the facts in a skippable Zstandard frame, which every
 * decoder ignores. So the file needs no new format, and replicas of earlier releases can read it.
 */
final class BlockTimes {
  private static final int SKIPPABLE = 0x184D2A50;
  private static final int HEAD_BYTES = 2 * Integer.BYTES;

  private long[] times = new long[1 << 10];
  private int count;
  private boolean isAnyKnown;

  void add(long timeMillis) {
    if (count == times.length) {
      times = Arrays.copyOf(times, 2 * count);
    }
    times[count++] = timeMillis;
    isAnyKnown |= timeMillis != 0;
  }

  /** Returns the frame for the added times, or no bytes if none is known, and starts over. */
  byte[] finish(UnaryOperator<byte[]> toFrame) {
    byte[] frame = isAnyKnown ? skippable(toFrame.apply(planes())) : new byte[0];
    count = 0;
    isAnyKnown = false;
    return frame;
  }

  /** The lowest byte of each difference, then the next byte of each: most planes are all zeros. */
  private byte[] planes() {
    byte[] planes = new byte[Long.BYTES * count];
    for (int i = 0; i < count; i++) {
      long difference = times[i] - (i == 0 ? 0 : times[i - 1]);
      long zigzag = (difference << 1) ^ (difference >> 63);
      for (int plane = 0; plane < Long.BYTES; plane++) {
        planes[plane * count + i] = (byte) (zigzag >>> (Byte.SIZE * plane));
      }
    }
    return planes;
  }

  private static byte[] skippable(byte[] content) {
    return ByteBuffer.allocate(HEAD_BYTES + content.length)
        .order(ByteOrder.LITTLE_ENDIAN)
        .putInt(SKIPPABLE)
        .putInt(content.length)
        .put(content)
        .array();
  }

  /** The time of each fact in {@code block}, which has been decompressed; empty if it has none. */
  static long[] read(Frame block) throws IOException {
    byte[] payload = block.payload();
    try {
      ByteBuffer rest = ByteBuffer.wrap(payload).order(ByteOrder.LITTLE_ENDIAN);
      if (RawFrames.read(rest) == null) {
        rest.position((int) Zstd.findFrameCompressedSize(payload));
      }
      if (!rest.hasRemaining() || rest.getInt() != SKIPPABLE) {
        return new long[0];
      }
      int length = rest.getInt();
      byte[] content = Arrays.copyOfRange(payload, rest.position(), rest.position() + length);
      byte[] raw = RawFrames.read(ByteBuffer.wrap(content));
      if (raw == null) {
        NativeLoader.zstd();
      }
      long size = raw == null ? Zstd.getFrameContentSize(content) : raw.length;
      // A fact takes at least eight bytes itself.
      if (size <= 0 || size > block.plainLength() || size % Long.BYTES != 0) {
        throw broken(block.offset());
      }
      return times(raw == null ? Zstd.decompress(content, (int) size) : raw);
    } catch (ZstdException | BufferUnderflowException | IllegalArgumentException e) {
      SnapshotException broken = broken(block.offset());
      broken.initCause(e);
      throw broken;
    }
  }

  private static long[] times(byte[] planes) {
    long[] times = new long[planes.length / Long.BYTES];
    for (int i = 0; i < times.length; i++) {
      long zigzag = 0;
      for (int plane = 0; plane < Long.BYTES; plane++) {
        zigzag |= (planes[plane * times.length + i] & 0xFFL) << (Byte.SIZE * plane);
      }
      times[i] = (i == 0 ? 0 : times[i - 1]) + ((zigzag >>> 1) ^ -(zigzag & 1));
    }
    return times;
  }

  static SnapshotException broken(long offset) {
    return new SnapshotException(Problem.DAMAGED, offset, "a block's times do not match its facts");
  }
}
