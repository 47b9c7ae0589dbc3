// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.consensus.ratis.patch.RatisInternals;
import dev.stele.server.consensus.ratis.patch.RatisInternals.EntryLocation;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.File;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedInputStream;
import org.jspecify.annotations.Nullable;

/**
 * Reads the entries for the appends to one follower. The event loop takes them from the log's
 * cache. Those that were evicted are read from their file by a thread that may block. Ratis would
 * load their whole segment into the heap, and could see a partial write in the open one.
 */
public final class AppendReader {
  /** Entries of one append; their bytes are bounded too. */
  private static final int MAX_ENTRIES = 256;

  /** The same as Ratis's own bound on an entry. */
  private static final int MAX_BYTES = 4 << 20;

  /** A read from the disk ends with the entry that reaches this size. */
  private static final int READ_BYTES = 512 << 10;

  private static final int BUFFER_BYTES = 32 << 10;
  private static final long NONE = -1;

  private final RatisInternals ratis = RatisInternals.get();
  private final RaftLog log;

  /** Consecutive entries from the disk, until the last of them is sent. */
  private volatile List<LogEntryProto> fromDisk = List.of();

  private volatile long missed = NONE;

  AppendReader(RaftLog log) {
    this.log = log;
  }

  /**
   * Reads some committed entries from {@code first} on; none if they are purged or damaged. Blocks.
   */
  public static List<LogEntryProto> committed(
      RaftServer.Division division, long first, long last, int maxBytes) throws IOException {
    AppendReader reader = new AppendReader(division.getRaftLog());
    List<LogEntryProto> cached = reader.from(first, last + 1, maxBytes, Long.MAX_VALUE);
    if (!reader.hasMissed()) {
      return cached;
    }
    try {
      reader.readMissed();
    } catch (DamagedEntryException e) {
      ((RaftTransport) division.getRaftServer().getServerRpc()).damaged(e);
      return List.of();
    }
    return reader.from(first, last + 1, maxBytes, Long.MAX_VALUE);
  }

  /**
   * The entries of one append that are in memory. Never blocks.
   *
   * @param configuration index of the configuration that {@code limit} was derived from. A later
   *     one ends the append, because Ratis logs it a moment before it takes effect
   */
  List<LogEntryProto> from(long next, long limit, long maxBytes, long configuration)
      throws IOException {
    List<LogEntryProto> read = fromDisk;
    long end = Math.min(limit, next + MAX_ENTRIES);
    List<LogEntryProto> entries = new ArrayList<>((int) Math.max(0, end - next));
    long bytes = 0;
    for (long index = next; index < end; index++) {
      LogEntryProto entry = find(read, index);
      if (entry == null) {
        missed = entries.isEmpty() ? index : NONE;
        break;
      }
      bytes += entry.getSerializedSize();
      if ((index > configuration && entry.hasConfigurationEntry())
          || (bytes > Math.min(maxBytes, MAX_BYTES) && !entries.isEmpty())) {
        break;
      }
      entries.add(entry);
    }
    if (!read.isEmpty() && next + entries.size() > read.get(read.size() - 1).getIndex()) {
      fromDisk = List.of();
    }
    return entries;
  }

  private @Nullable LogEntryProto find(List<LogEntryProto> read, long index) throws IOException {
    long at = read.isEmpty() ? -1 : index - read.get(0).getIndex();
    return at >= 0 && at < read.size() ? read.get((int) at) : ratis.cachedEntry(log, index);
  }

  /** Whether {@link #from} has missed an entry, which {@link #readMissed} must read. */
  boolean hasMissed() {
    return missed != NONE;
  }

  /** Reads the missed entry and some that follow it. Blocks. */
  void readMissed() throws IOException {
    long index = missed;
    if (index == NONE || find(fromDisk, index) != null) {
      missed = NONE;
      return;
    }
    try {
      fromDisk = read(index, true);
    } catch (FileNotFoundException closed) {
      fromDisk = readClosed(index);
    } finally {
      missed = NONE;
    }
  }

  private List<LogEntryProto> readClosed(long index) throws IOException {
    try {
      return read(index, false);
    } catch (FileNotFoundException e) {
      // The file may also have been purged just now, or the process is out of descriptors.
      EntryLocation at = ratis.locate(log, index);
      throw at == null || at.file().exists() ? e : unreadable(index, at.file(), e);
    }
  }

  /** Only a committed entry is certain not to have been truncated during the read. */
  private IOException unreadable(long index, File file, IOException cause) {
    return index <= log.getLastCommittedIndex()
        ? new DamagedEntryException(index, file, cause)
        : cause;
  }

  /** Returns nothing if the entry was purged or truncated meanwhile. */
  private List<LogEntryProto> read(long first, boolean underOpenName) throws IOException {
    EntryLocation at = ratis.locate(log, first);
    if (at == null || first > log.getFlushIndex()) {
      return List.of();
    }
    File file =
        underOpenName ? new File(at.file().getParent(), "log_inprogress_" + at.first()) : at.file();
    long last = Math.min(at.last(), log.getFlushIndex());
    List<LogEntryProto> entries = new ArrayList<>();
    try (InputStream raw = open(file)) {
      raw.skipNBytes(at.offset());
      CheckedInputStream in =
          new CheckedInputStream(new BufferedInputStream(raw, BUFFER_BYTES), new CRC32C());
      for (long index = first, bytes = 0; index <= last && bytes < READ_BYTES; index++) {
        LogEntryProto entry = readRecord(in);
        if (entry == null || entry.getIndex() != index) {
          throw new IOException("wrong checksum or length");
        }
        entries.add(entry);
        bytes += entry.getSerializedSize();
      }
    } catch (FileNotFoundException e) {
      throw e;
    } catch (IOException e) {
      throw unreadable(first + entries.size(), file, e);
    }
    // If the last entry is the log's, so are all before it.
    boolean isCurrent =
        !entries.isEmpty()
            && TermIndex.valueOf(entries.get(entries.size() - 1))
                .equals(log.getTermIndex(first + entries.size() - 1));
    return isCurrent ? entries : List.of();
  }

  /** Not a FileInputStream: on Windows, Ratis could not rename or delete the segment meanwhile. */
  private static InputStream open(File file) throws FileNotFoundException {
    try {
      return Files.newInputStream(file.toPath());
    } catch (IOException e) {
      FileNotFoundException unopened = new FileNotFoundException(e.toString());
      unopened.initCause(e);
      throw unopened;
    }
  }

  /** A record is a length, the entry, and the checksum of both. Returns null if it is damaged. */
  private static @Nullable LogEntryProto readRecord(CheckedInputStream in) throws IOException {
    in.getChecksum().reset();
    DataInputStream data = new DataInputStream(in);
    int length = CodedInputStream.readRawVarint32(data.readUnsignedByte(), data);
    if (length <= 0 || length > MAX_BYTES) {
      return null;
    }
    byte[] entry = new byte[length];
    data.readFully(entry);
    int checksum = (int) in.getChecksum().getValue();
    return data.readInt() == checksum ? LogEntryProto.parseFrom(entry) : null;
  }
}
