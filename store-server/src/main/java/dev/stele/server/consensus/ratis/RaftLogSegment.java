// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Optional;
import java.util.zip.CRC32C;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.raftlog.segmented.SegmentedRaftLogFormat;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedOutputStream;

/**
 * One segment of Ratis's log, read as bytes: an 8-byte header, then records, then zeros up to the
 * preallocated size. A record consists of the entry's length as a varint, the entry (a protobuf
 * message that begins with term and index), and the CRC32C of both as 4 big-endian bytes. One
 * thread.
 */
final class RaftLogSegment implements AutoCloseable {
  static final int HEADER_BYTES = SegmentedRaftLogFormat.getHeaderLength();
  static final int CHECKSUM_BYTES = Integer.BYTES;

  private static final int MAX_VARINT_BYTES = 10;
  private static final int MAX_LENGTH_BYTES = 5;

  /** Length, tag and term, tag and index. */
  private static final int MAX_START_BYTES = MAX_LENGTH_BYTES + 2 * (1 + MAX_VARINT_BYTES);

  private static final int TERM_TAG = 1 << 3;
  private static final int INDEX_TAG = 2 << 3;
  private static final int WINDOW_BYTES = 1 << 20;

  private final Path path;
  private final FileChannel channel;
  private final long size;
  private ByteBuffer window;
  private long windowStart;

  private RaftLogSegment(Path path, FileChannel channel, long size) {
    this.path = path;
    this.channel = channel;
    this.size = size;
    this.window = ByteBuffer.allocate((int) Math.min(WINDOW_BYTES, size)).limit(0);
  }

  static RaftLogSegment open(Path path) throws IOException {
    FileChannel channel = FileChannel.open(path, StandardOpenOption.READ, StandardOpenOption.WRITE);
    return new RaftLogSegment(path, channel, channel.size());
  }

  static RaftLogSegment openReadOnly(Path path) throws IOException {
    FileChannel channel = FileChannel.open(path, StandardOpenOption.READ);
    return new RaftLogSegment(path, channel, channel.size());
  }

  /**
   * A record with a valid checksum.
   *
   * @param end the offset after the record
   */
  record Whole(long index, long end) {}

  /**
   * A record's length prefix.
   *
   * @param lengthBytes the size of the prefix itself
   * @param end where the record should end, which may be beyond the end of the file
   */
  record Stated(int lengthBytes, long end) {}

  Path path() {
    return path;
  }

  long size() {
    return size;
  }

  boolean hasHeader() throws IOException {
    return size >= HEADER_BYTES
        && bytes(0, HEADER_BYTES).equals(SegmentedRaftLogFormat.getHeaderBytebuffer());
  }

  byte at(long offset) throws IOException {
    return bytes(offset, 1).get();
  }

  /** The intact record at {@code offset}, if there is one. */
  Optional<Whole> whole(long offset) throws IOException {
    Optional<Stated> stated = stated(offset);
    if (stated.isEmpty() || stated.get().end() > size) {
      return Optional.empty();
    }
    long index = index(offset, stated.get());
    long checksumAt = stated.get().end() - CHECKSUM_BYTES;
    if (index < 0 || checksum(offset, checksumAt) != checksumIn(checksumAt)) {
      return Optional.empty();
    }
    return Optional.of(new Whole(index, stated.get().end()));
  }

  /** The entry in the intact record at {@code offset}. */
  LogEntryProto entry(long offset) throws IOException {
    Stated stated = stated(offset).orElseThrow();
    long start = offset + stated.lengthBytes();
    return LogEntryProto.parseFrom(bytes(start, (int) (stated.end() - CHECKSUM_BYTES - start)));
  }

  /** The term of the intact record at {@code offset}. */
  long term(long offset) throws IOException {
    Stated stated = stated(offset).orElseThrow();
    long entryEnd = stated.end() - CHECKSUM_BYTES;
    ByteBuffer start = bytes(offset, (int) Math.min(MAX_START_BYTES, entryEnd - offset));
    start.position(start.position() + stated.lengthBytes() + 1);
    return varint(start);
  }

  /** The length prefix at {@code offset}; empty if it is not a valid record length. */
  Optional<Stated> stated(long offset) throws IOException {
    ByteBuffer start = bytes(offset, (int) Math.min(MAX_LENGTH_BYTES, size - offset));
    long length = varint(start);
    int lengthBytes = start.position();
    // Ratis writes the shortest form, and reads no entry that is larger than an append.
    boolean possible = length > 0 && length <= RatisProperties.LARGEST_APPEND.getSize();
    return possible
        ? Optional.of(new Stated(lengthBytes, offset + lengthBytes + length + CHECKSUM_BYTES))
        : Optional.empty();
  }

  /**
   * Whether a record from {@code offset} to {@code end} would be intact if its length were correct.
   */
  boolean wholeButForItsLength(long offset, long end) throws IOException {
    for (int lengthBytes = 1; lengthBytes <= MAX_LENGTH_BYTES; lengthBytes++) {
      long length = end - CHECKSUM_BYTES - lengthBytes - offset;
      if (length > 0
          && length <= RatisProperties.LARGEST_APPEND.getSize()
          && CodedOutputStream.computeUInt32SizeNoTag((int) length) == lengthBytes) {
        return checksumWithLength(offset + lengthBytes, (int) length)
            == checksumIn(end - CHECKSUM_BYTES);
      }
    }
    return false;
  }

  /** The offset after the last non-zero byte, or {@code offset} if only zeros follow it. */
  long contentEnd(long offset) throws IOException {
    long end = offset;
    for (long at = offset; at < size; at += WINDOW_BYTES) {
      ByteBuffer part = bytes(at, (int) Math.min(WINDOW_BYTES, size - at));
      for (int i = part.remaining() - 1; i >= 0; i--) {
        if (part.get(part.position() + i) != 0) {
          end = at + i + 1;
          break;
        }
      }
    }
    return end;
  }

  boolean zeros(long from, long to) throws IOException {
    for (long at = from; at < to; at++) {
      if (at(at) != 0) {
        return false;
      }
    }
    return true;
  }

  int checksum(long from, long to) throws IOException {
    CRC32C checksum = new CRC32C();
    checksum.update(bytes(from, Math.toIntExact(to - from)));
    return (int) checksum.getValue();
  }

  int checksumIn(long offset) throws IOException {
    return bytes(offset, CHECKSUM_BYTES).getInt();
  }

  /** Truncates the file at {@code offset}, and returns once that is durable. */
  void cut(long offset) throws IOException {
    channel.truncate(offset);
    channel.force(true);
  }

  /**
   * Rewrites everything before {@code end} unchanged, and returns once it is durable. A sync alone
   * may do nothing: after a failed write, the OS treats the data as written.
   */
  void writeAgain(long end) throws IOException {
    for (long at = 0; at < end; at += WINDOW_BYTES) {
      ByteBuffer part = bytes(at, (int) Math.min(WINDOW_BYTES, end - at));
      for (long to = at; part.hasRemaining(); ) {
        to += channel.write(part, to);
      }
    }
    channel.force(true);
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }

  private int checksumWithLength(long entry, int length) throws IOException {
    ByteBuffer prefix = ByteBuffer.allocate(MAX_LENGTH_BYTES);
    int rest = length;
    while (rest >= 0x80) {
      prefix.put((byte) (rest | 0x80));
      rest >>>= 7;
    }
    prefix.put((byte) rest);
    CRC32C checksum = new CRC32C();
    checksum.update(prefix.flip());
    checksum.update(bytes(entry, length));
    return (int) checksum.getValue();
  }

  /** The index of the entry at {@code offset}; -1 if the bytes do not start like an entry. */
  private long index(long offset, Stated stated) throws IOException {
    long entryEnd = stated.end() - CHECKSUM_BYTES;
    ByteBuffer start = bytes(offset, (int) Math.min(MAX_START_BYTES, entryEnd - offset));
    start.position(start.position() + stated.lengthBytes());
    if (!start.hasRemaining() || start.get() != TERM_TAG || varint(start) <= 0) {
      return -1;
    }
    if (!start.hasRemaining() || start.get(start.position()) != INDEX_TAG) {
      // Protobuf leaves zeros out.
      return 0;
    }
    start.get();
    return varint(start);
  }

  /** Reads a varint in its shortest form and advances past it; -1 if there is none. */
  private static long varint(ByteBuffer from) {
    long value = 0;
    for (int shift = 0; from.hasRemaining() && shift < Long.SIZE; shift += 7) {
      byte next = from.get();
      value |= (long) (next & 0x7f) << shift;
      if (next >= 0) {
        return next == 0 && shift > 0 ? -1 : value;
      }
    }
    return -1;
  }

  /** A view of bytes in the file; valid until the next call. */
  private ByteBuffer bytes(long offset, int length) throws IOException {
    if (offset < windowStart || offset + length > windowStart + window.limit()) {
      load(offset, length);
    }
    int from = (int) (offset - windowStart);
    return window.slice(from, length);
  }

  private void load(long offset, int length) throws IOException {
    if (window.capacity() < length) {
      window = ByteBuffer.allocate(length);
    }
    window.clear();
    windowStart = offset;
    while (window.hasRemaining() && channel.read(window, offset + window.position()) >= 0) {
      // A read may return fewer bytes than are available.
    }
    window.flip();
    if (window.limit() < length) {
      throw new IOException(path + " was truncated while it was being read");
    }
  }

  /**
   * Distinguishes a torn write, left by a machine or process crash, from a record that was once
   * intact.
   *
   * <p>Records are written over zeros and synced before they are acknowledged. So an unacknowledged
   * record may lack any of its disk sectors, which then read as zeros, or everything from some byte
   * on, and no acknowledged record can follow it. A record that was once intact lacks nothing:
   * flipped bits leave no empty sector. The record may be truncated only if data is missing in that
   * way and no intact record follows.
   *
   * <p>One case is indistinguishable from a torn write: the disk lost sectors of a record, or its
   * whole end, after syncing them.
   */
  static final class LogTail {
    /** The smallest unit that a disk writes atomically. */
    static final int SECTOR_BYTES = 512;

    /** The maximum index gap between the last intact entry and an entry found after lost data. */
    private static final long MAX_INDEXES_AHEAD = 1 << 20;

    private final RaftLogSegment file;
    private final long from;
    private final long contentEnd;
    private final long nextIndex;

    /**
     * @param from the offset of the invalid record
     * @param nextIndex the index that it should have
     */
    LogTail(RaftLogSegment file, long from, long nextIndex) throws IOException {
      this.file = file;
      this.from = from;
      this.nextIndex = nextIndex;
      this.contentEnd = file.contentEnd(from);
    }

    /** Whether there are only zeros, as after the last record of an intact log. */
    boolean isEmpty() {
      return contentEnd == from;
    }

    /** The number of bytes up to and including the last non-zero byte. */
    long length() {
      return contentEnd - from;
    }

    /** Why this record may once have been intact; empty if it never was. */
    Optional<String> damage() throws IOException {
      Optional<Long> whole = wholeBehind();
      if (whole.isPresent()) {
        return Optional.of("a valid record follows at offset " + whole.get());
      }
      if (file.at(from) == 0) {
        long sectorEnd = sectorAfter(from);
        return contentEnd > sectorEnd && file.zeros(from, sectorEnd)
            ? Optional.empty()
            : Optional.of("the record starts with zeros, but the rest of its sector has data");
      }
      Optional<Stated> stated = file.stated(from);
      if (wholeButForItsLength()) {
        return Optional.of("only the record's length field is wrong");
      }
      if (stated.isEmpty()) {
        return endsWithinLength()
            ? Optional.empty()
            : Optional.of("the record's length is out of range");
      }
      return damage(stated.get().end());
    }

    private Optional<String> damage(long end) throws IOException {
      if (contentEnd > end) {
        return Optional.of("the checksum is wrong, and more data follows");
      }
      if (end > file.size() || endsBefore(end) || lacksSector(end)) {
        return Optional.empty();
      }
      return Optional.of("the record is complete, but its checksum is wrong");
    }

    /**
     * Whether only zeros, or the end of the file, follow what may be the first bytes of a length
     * prefix.
     */
    private boolean endsWithinLength() throws IOException {
      for (long at = from; at < contentEnd; at++) {
        if (file.at(at) >= 0) {
          return false;
        }
      }
      return contentEnd - from < RaftLogSegment.CHECKSUM_BYTES;
    }

    private Optional<Long> wholeBehind() throws IOException {
      for (long at = from + 1; at < contentEnd; at++) {
        Optional<Whole> whole = file.whole(at);
        if (whole.isPresent()
            && whole.get().index() >= nextIndex
            && whole.get().index() - nextIndex < MAX_INDEXES_AHEAD) {
          return Optional.of(at);
        }
      }
      return Optional.empty();
    }

    /** The checksum's own last bytes may be zeros. */
    private boolean wholeButForItsLength() throws IOException {
      long last = Math.min(file.size(), contentEnd + RaftLogSegment.CHECKSUM_BYTES - 1);
      for (long end = contentEnd; end <= last; end++) {
        if (file.wholeButForItsLength(from, end)) {
          return true;
        }
      }
      return false;
    }

    /** Whether everything from some byte of the record on is missing. */
    private boolean endsBefore(long end) throws IOException {
      long checksumAt = end - RaftLogSegment.CHECKSUM_BYTES;
      if (contentEnd <= checksumAt) {
        return true;
      }
      if (contentEnd == end) {
        return false;
      }
      // The part of the checksum that is present must be correct. A checksum that merely ends in
      // zeros was not truncated.
      int missingBits = (int) (end - contentEnd) * Byte.SIZE;
      return file.checksum(from, checksumAt) >>> missingBits
          == file.checksumIn(checksumAt) >>> missingBits;
    }

    private boolean lacksSector(long end) throws IOException {
      for (long sector = sectorAfter(from); sector + SECTOR_BYTES <= end; sector += SECTOR_BYTES) {
        if (file.zeros(sector, sector + SECTOR_BYTES)) {
          return true;
        }
      }
      return false;
    }

    private static long sectorAfter(long offset) {
      return (offset / SECTOR_BYTES + 1) * SECTOR_BYTES;
    }
  }
}
