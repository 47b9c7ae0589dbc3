// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * Zstandard frames of raw blocks (RFC 8878), which every decoder reads. They need no native
 * library, so a program's JVM does not warn when the program writes or reads its own cache.
 */
final class RawFrames {
  private static final int MAGIC = 0xFD2FB528;

  /** A single segment, and a content size of four bytes. */
  private static final byte DESCRIPTOR = (byte) 0xA0;

  private static final int HEADER_BYTES = Integer.BYTES + 1 + Integer.BYTES;
  private static final int BLOCK_HEADER_BYTES = 3;
  private static final int MAX_BLOCK_BYTES = 128 << 10;

  private RawFrames() {}

  static byte[] write(byte[] content) {
    int length = content.length;
    int blocks = Math.max(1, Math.ceilDiv(length, MAX_BLOCK_BYTES));
    ByteBuffer frame =
        ByteBuffer.allocate(HEADER_BYTES + blocks * BLOCK_HEADER_BYTES + length)
            .order(ByteOrder.LITTLE_ENDIAN);
    frame.putInt(MAGIC).put(DESCRIPTOR).putInt(length);
    for (int block = 0; block < blocks; block++) {
      int offset = block * MAX_BLOCK_BYTES;
      int size = Math.min(MAX_BLOCK_BYTES, length - offset);
      int header = blockHeader(size, block == blocks - 1);
      frame.putShort((short) header).put((byte) (header >>> Short.SIZE)).put(content, offset, size);
    }
    return frame.array();
  }

  /**
   * Returns the content of the next frame and moves past that frame, if {@link #write} could have
   * written it. Otherwise returns null, and leaves {@code input} unchanged.
   */
  static byte @Nullable [] read(ByteBuffer input) {
    ByteBuffer frame = input.slice().order(ByteOrder.LITTLE_ENDIAN);
    if (frame.remaining() < HEADER_BYTES || frame.getInt() != MAGIC || frame.get() != DESCRIPTOR) {
      return null;
    }
    int length = frame.getInt();
    int blocks = Math.max(1, Math.ceilDiv(length, MAX_BLOCK_BYTES));
    if (length < 0 || length > frame.remaining() - blocks * BLOCK_HEADER_BYTES) {
      return null;
    }
    byte[] content = new byte[length];
    for (int block = 0; block < blocks; block++) {
      int offset = block * MAX_BLOCK_BYTES;
      int size = Math.min(MAX_BLOCK_BYTES, length - offset);
      int header =
          Short.toUnsignedInt(frame.getShort()) | Byte.toUnsignedInt(frame.get()) << Short.SIZE;
      if (header != blockHeader(size, block == blocks - 1)) {
        return null;
      }
      frame.get(content, offset, size);
    }
    input.position(input.position() + frame.position());
    return content;
  }

  /** The two bits between the flag and the size are the block's type, which is 0 for raw. */
  private static int blockHeader(int size, boolean isLast) {
    return size << 3 | (isLast ? 1 : 0);
  }
}
