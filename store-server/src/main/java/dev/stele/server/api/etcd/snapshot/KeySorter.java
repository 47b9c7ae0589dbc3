// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.snapshot;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.ExtensionRegistryLite;
import dev.stele.proto.etcd.KeyValue;
import dev.stele.server.common.ScratchFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;

/**
 * A stable merge sort on disk. etcd's files are in revision order and Stele's store is in key
 * order, and neither direction may need memory for all keys. The file has no name, so not even a
 * crash leaves it behind. Not thread-safe.
 */
public final class KeySorter implements Closeable {
  private static final int ENTRY_HEAP_BYTES = 160;
  private static final int READ_BYTES = 4 << 10;

  private final Comparator<KeyEntry> order;
  private final int runBytes;
  private final FileChannel file;
  private final List<KeyEntry> buffer = new ArrayList<>();
  private final List<Long> runEnds = new ArrayList<>();
  private int buffered;
  private int longestKey;

  /**
   * @param runBytes the heap for the entries that are sorted at once
   */
  public KeySorter(Path directory, int runBytes, Comparator<KeyEntry> order) throws IOException {
    this.order = order;
    this.runBytes = runBytes;
    file = ScratchFile.open(directory, "stele-sort-");
  }

  public void add(KeyEntry entry) throws IOException {
    buffer.add(entry);
    buffered += ENTRY_HEAP_BYTES + entry.head().getKey().size();
    longestKey = Math.max(longestKey, entry.head().getKey().size());
    if (buffered >= runBytes) {
      endRun();
    }
  }

  private void endRun() throws IOException {
    if (buffer.isEmpty()) {
      return;
    }
    buffer.sort(order);
    CodedOutputStream out = CodedOutputStream.newInstance(Channels.newOutputStream(file), 64 << 10);
    for (KeyEntry entry : buffer) {
      out.writeMessageNoTag(entry.head());
      out.writeUInt64NoTag(entry.valueOffset());
      out.writeUInt32NoTag(entry.valueBytes());
    }
    out.flush();
    runEnds.add(file.position());
    buffer.clear();
    buffered = 0;
  }

  public long diskBytes() {
    return runEnds.isEmpty() ? 0 : runEnds.get(runEnds.size() - 1);
  }

  /** The heap that one cursor of {@link #read} needs. */
  public long cursorBytes() {
    return (runEnds.size() + 1L) * (READ_BYTES + 2 * ENTRY_HEAP_BYTES + longestKey);
  }

  /** All entries so far, in order. Can be called repeatedly. */
  public KeyEntry.Cursor read() throws IOException {
    endRun();
    PriorityQueue<Run> runs =
        new PriorityQueue<>(
            Comparator.comparing((Run run) -> run.entry, order).thenComparingLong(run -> run.end));
    long start = 0;
    for (long end : runEnds) {
      runs.add(new Run(start, end));
      start = end;
    }
    return () -> {
      Run first = runs.poll();
      if (first == null) {
        return null;
      }
      KeyEntry entry = first.entry;
      if (!first.in.isAtEnd()) {
        first.entry = first.parse();
        runs.add(first);
      }
      return entry;
    };
  }

  @Override
  public void close() throws IOException {
    file.close();
  }

  private final class Run {
    private final long end;
    private final CodedInputStream in;
    private KeyEntry entry;

    Run(long start, long end) throws IOException {
      this.end = end;
      in = CodedInputStream.newInstance(new FilePart(file, start, end), READ_BYTES);
      entry = parse();
    }

    KeyEntry parse() throws IOException {
      KeyValue head = in.readMessage(KeyValue.parser(), ExtensionRegistryLite.getEmptyRegistry());
      return new KeyEntry(head, in.readUInt64(), in.readUInt32());
    }
  }
}
