// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import com.github.luben.zstd.Zstd;
import com.github.luben.zstd.ZstdException;
import dev.stele.snapshot.KeyValueText.Digests;
import dev.stele.snapshot.SnapshotException.Problem;
import dev.stele.snapshot.internal.NativeLoader;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Locale;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * A checksummed part of a snapshot file: a fixed-length header and a payload.
 *
 * @param offset the frame's position in the file
 * @param snapshot the snapshot id: the same in all frames of a file, and very unlikely to match
 *     another file's
 * @param number the sequence number, from 0 and without gaps
 * @param plainLength the payload's uncompressed length
 * @param payload the payload as stored
 */
// A frame is passed on once and never compared.
@SuppressWarnings("ArrayRecordComponent")
record Frame(long offset, long snapshot, Type type, int number, int plainLength, byte[] payload) {
  /** {@code snapshot, type, number, plain length, stored length, checksum}. */
  static final int HEAD_BYTES = 8 + 1 + 4 + 4 + 4 + 4;

  /**
   * The offset of {@code checksum} in the frame header. The checksum covers the preceding bytes and
   * the payload.
   */
  private static final int CHECKED_BYTES = HEAD_BYTES - 4;

  /** The maximum payload size, stored or uncompressed. Readers allocate up to this much at once. */
  static final int MAX_PAYLOAD_BYTES = 8 << 20;

  /** The type of a frame's payload. */
  enum Type {
    HEADER('H'),
    FACTS('F'),
    END('E');

    private final byte code;

    Type(char code) {
      this.code = (byte) code;
    }

    private static Type of(byte code, long offset) throws SnapshotException {
      for (Type type : values()) {
        if (type.code == code) {
          return type;
        }
      }
      throw damaged(offset, "a block header is damaged");
    }
  }

  /** A parsed frame header. */
  record Head(
      long snapshot, Type type, int number, int plainLength, int storedLength, int checksum) {}

  /** The encoded frame header, including its checksum. */
  byte[] head() {
    ByteBuffer head = ByteBuffer.allocate(HEAD_BYTES);
    head.putLong(snapshot).put(type.code).putInt(number).putInt(plainLength).putInt(payload.length);
    head.putInt(checksum(head.array(), payload));
    return head.array();
  }

  long length() {
    return HEAD_BYTES + (long) payload.length;
  }

  static Head parseHead(byte[] bytes, long offset) throws SnapshotException {
    ByteBuffer head = ByteBuffer.wrap(bytes);
    Head read =
        new Head(
            head.getLong(),
            Type.of(head.get(), offset),
            head.getInt(),
            head.getInt(),
            head.getInt(),
            head.getInt());
    if (read.number < 0
        || read.plainLength < 0
        || read.plainLength > MAX_PAYLOAD_BYTES
        || read.storedLength < 0
        || read.storedLength > MAX_PAYLOAD_BYTES) {
      throw damaged(offset, "a block header is damaged");
    }
    return read;
  }

  static Frame checked(Head head, byte[] headBytes, byte[] payload, long offset)
      throws SnapshotException {
    if (checksum(headBytes, payload) != head.checksum) {
      throw damaged(offset, "block " + head.number + " is damaged: checksum mismatch");
    }
    return new Frame(offset, head.snapshot, head.type, head.number, head.plainLength, payload);
  }

  private static int checksum(byte[] head, byte[] payload) {
    CRC32C checksum = new CRC32C();
    checksum.update(head, 0, CHECKED_BYTES);
    checksum.update(payload, 0, payload.length);
    return (int) checksum.getValue();
  }

  private static SnapshotException damaged(long offset, String message) {
    return new SnapshotException(SnapshotException.Problem.DAMAGED, offset, message);
  }

  /** Splits a file into frames, and validates each frame in isolation. */
  static final class FrameReader {
    /** The size of the preface before the first frame: the magic bytes and the format version. */
    static final int PREFACE_BYTES = SnapshotWriter.MAGIC.length + 4;

    private final InputStream in;
    private final MessageDigest sha256 = Digests.sha256();
    private long offset;

    /**
     * @param offset the position of the stream's first byte in the file
     */
    FrameReader(InputStream in, long offset) {
      this.in = in;
      this.offset = offset;
    }

    long offset() {
      return offset;
    }

    /** The SHA-256 of the bytes read so far, excluding the trailer. */
    String sha256() throws SnapshotException {
      try {
        return HexFormat.of().formatHex(((MessageDigest) sha256.clone()).digest());
      } catch (CloneNotSupportedException e) {
        throw new IllegalStateException(e);
      }
    }

    /** Reads the first bytes of a file, and returns its format. */
    int readPreface() throws IOException {
      byte[] preface = in.readNBytes(PREFACE_BYTES);
      if (preface.length == 0) {
        throw new SnapshotException(Problem.EMPTY, 0, "the file is empty");
      }
      if (Identities.isEncrypted(preface)) {
        throw new SnapshotException(
            Problem.ENCRYPTED,
            0,
            "the file is encrypted with age, and no identity was given: add --identity FILE");
      }
      Compression.refuse(preface);
      int magic = Math.min(preface.length, SnapshotWriter.MAGIC.length);
      if (!Arrays.equals(preface, 0, magic, SnapshotWriter.MAGIC, 0, magic)) {
        throw new SnapshotException(Problem.FOREIGN, 0, "not a Stele snapshot");
      }
      if (preface.length < PREFACE_BYTES) {
        throw truncated();
      }
      int format = ByteBuffer.wrap(preface).getInt(SnapshotWriter.MAGIC.length);
      if (format < 1) {
        throw new SnapshotException(Problem.DAMAGED, offset, "unknown snapshot format " + format);
      }
      if (format > SnapshotWriter.FORMAT) {
        throw new SnapshotException(
            Problem.NEWER,
            offset,
            String.format(
                Locale.ROOT,
                "the file has format %d, but this release supports formats up to %d: use"
                    + " the release that wrote it",
                format,
                SnapshotWriter.FORMAT));
      }
      passed(preface);
      return format;
    }

    /** Reads the next complete frame, verifies its checksum, and advances past it. */
    Frame next() throws IOException {
      long from = offset;
      byte[] headBytes = in.readNBytes(Frame.HEAD_BYTES);
      if (headBytes.length < Frame.HEAD_BYTES) {
        throw truncated();
      }
      Head head = Frame.parseHead(headBytes, from);
      byte[] payload = in.readNBytes(head.storedLength());
      if (payload.length < head.storedLength()) {
        throw truncated();
      }
      Frame frame = Frame.checked(head, headBytes, payload, from);
      if (frame.type() != Frame.Type.END) {
        passed(headBytes);
        passed(payload);
      } else {
        offset += frame.length();
      }
      return frame;
    }

    /** Whether the stream has no more bytes. */
    boolean isAtEnd() throws IOException {
      return in.read() < 0;
    }

    /** Returns a frame's payload, decompressed if necessary. */
    static byte[] plain(Frame frame) throws IOException {
      if (frame.type() != Frame.Type.FACTS) {
        return frame.payload();
      }
      byte[] raw = RawFrames.read(ByteBuffer.wrap(frame.payload()));
      if (raw != null && raw.length == frame.plainLength()) {
        return raw;
      }
      NativeLoader.zstd();
      byte[] plain = new byte[frame.plainLength()];
      try {
        long length =
            Zstd.decompressByteArray(
                plain, 0, plain.length, frame.payload(), 0, frame.payload().length);
        if (length == plain.length) {
          return plain;
        }
      } catch (ZstdException e) {
        throw cannotUnpack(frame, e);
      }
      throw cannotUnpack(frame, null);
    }

    private static SnapshotException cannotUnpack(Frame frame, @Nullable Throwable cause) {
      SnapshotException wrong =
          new SnapshotException(
              Problem.DAMAGED,
              frame.offset(),
              "block " + frame.number() + " cannot be decompressed");
      wrong.initCause(cause);
      return wrong;
    }

    private void passed(byte[] some) {
      sha256.update(some);
      offset += some.length;
    }

    private SnapshotException truncated() {
      return new SnapshotException(
          Problem.TRUNCATED, offset, "the file is truncated: its trailer is missing");
    }
  }
}
