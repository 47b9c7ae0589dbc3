// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import com.google.protobuf.ByteString;
import dev.stele.proto.etcd.KeyValue;
import dev.stele.server.common.ScratchFile;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.Iterator;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A copy of etcd's keys in bounded memory. It has three sorted layers: a file with the first copy,
 * a file with the changes since, and a buffer with the latest changes. As in etcd's events, version
 * 0 marks a delete. The files are encrypted and have no names, so not even a crash leaves a key
 * behind.
 */
final class LocalCopy implements Closeable {
  static final long BUFFER_BYTES = 16 << 20;

  private static final int IO_BYTES = 256 << 10;
  private static final int ENTRY_OVERHEAD_BYTES = 200;
  private static final Comparator<ByteString> ORDER =
      ByteString.unsignedLexicographicalComparator();

  private final Path directory;
  private final long bufferBytes;
  private final SortedMap<ByteString, KeyValue> buffer = new TreeMap<>(ORDER);
  private final FileChannel base;
  private FileChannel changes;
  private long buffered;

  LocalCopy(Path directory, long bufferBytes) throws IOException {
    this.directory = directory;
    this.bufferBytes = bufferBytes;
    this.base = newFile();
    this.changes = newFile();
  }

  private FileChannel newFile() throws IOException {
    return ScratchFile.open(directory, "stele-import-");
  }

  /** Stores the first copy. Called once, before any change. */
  void load(Entries all) throws IOException, InterruptedException {
    write(all, base);
  }

  /** Applies a put or a delete. */
  void apply(KeyValue change) throws IOException, InterruptedException {
    buffered += size(change) - size(buffer.put(change.getKey(), change));
    if (buffered > bufferBytes) {
      FileChannel merged = newFile();
      try (FileChannel replaced = changes) {
        Entries all = allChanges();
        changes = merged;
        write(all, merged);
      }
      buffer.clear();
      buffered = 0;
    }
  }

  private static long size(@Nullable KeyValue entry) {
    return entry == null ? 0 : ENTRY_OVERHEAD_BYTES + (long) entry.getSerializedSize();
  }

  /** The current keys. Valid until the next call of any method. */
  Entries read() throws IOException, InterruptedException {
    Entries all = new Overlay(allChanges(), read(base));
    return () -> {
      KeyValue entry = all.next();
      while (entry != null && entry.getVersion() == 0) {
        entry = all.next();
      }
      return entry;
    };
  }

  private static Entries read(FileChannel file) throws IOException {
    InputStream in = new BufferedInputStream(Channels.newInputStream(file.position(0)), IO_BYTES);
    return () -> KeyValue.parseDelimitedFrom(in);
  }

  private Entries allChanges() throws IOException, InterruptedException {
    Iterator<KeyValue> latest = buffer.values().iterator();
    return new Overlay(() -> latest.hasNext() ? latest.next() : null, read(changes));
  }

  private static void write(Entries entries, FileChannel file)
      throws IOException, InterruptedException {
    OutputStream out = new BufferedOutputStream(Channels.newOutputStream(file), IO_BYTES);
    for (KeyValue entry = entries.next(); entry != null; entry = entries.next()) {
      entry.writeDelimitedTo(out);
    }
    out.flush();
  }

  @Override
  public void close() throws IOException {
    try (base) {
      changes.close();
    }
  }

  /** Merges two layers. The newer one wins where both have a key. */
  private static final class Overlay implements Entries {
    private final Entries newer;
    private final Entries older;
    private @Nullable KeyValue nextNewer;
    private @Nullable KeyValue nextOlder;

    Overlay(Entries newer, Entries older) throws IOException, InterruptedException {
      this.newer = newer;
      this.older = older;
      nextNewer = newer.next();
      nextOlder = older.next();
    }

    @Override
    public @Nullable KeyValue next() throws IOException, InterruptedException {
      KeyValue upper = nextNewer;
      KeyValue lower = nextOlder;
      int order =
          upper == null ? 1 : lower == null ? -1 : ORDER.compare(upper.getKey(), lower.getKey());
      if (order >= 0 && lower != null) {
        nextOlder = older.next();
      }
      if (order > 0) {
        return lower;
      }
      nextNewer = newer.next();
      return upper;
    }
  }
}
