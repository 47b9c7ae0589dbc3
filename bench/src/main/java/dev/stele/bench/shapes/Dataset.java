// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.shapes;

import com.google.protobuf.ByteString;
import dev.stele.bench.shapes.Shape.Store;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/**
 * The keys of one {@link Store}, under a prefix of its own. Live keys are numbered. Each has a gap
 * before it, where a store with deleted keys has them, so that every range read passes over some.
 */
final class Dataset {
  /** The number of keys that a count or a limit ranges over. */
  static final int SPAN = 1_000;

  static final int LOCKS = 16;

  /** The key with the long history. */
  static final int HOT = 1;

  private static final int BATCH = 100;
  private static final int VALUE_BYTES = 100;
  private static final int SMALL_KEYS = 2_000;
  private static final int VERSIONS = 20_000;
  private static final int DELETED_BATCHES = 2_400;

  /** Leaves room for the load, because one caller may hold 87,000 of the 100,000. */
  private static final int LEASES = 82_000;

  /** The keys that one measurement may replace in a store of large values. */
  static final int REPLACEABLE = 1_280;

  /** Two operations in two protocols, each measured up to twice. */
  private static final int REPLACEMENTS = 8;

  /** From this distance on, Stele no longer finds a key's previous value in history. */
  private static final int OLD_REVISIONS = 100_001;

  private static final ByteString FILLER = filler();

  private final Store store;
  private final int divisor;
  private final int size;
  private long pastRevision;
  private boolean compacted;
  private int untouched = SMALL_KEYS;

  /**
   * @param divisor 1 for the full size; tests use less data
   */
  Dataset(Store store, int divisor) {
    this.store = store;
    this.divisor = divisor;
    this.size =
        store.full() == Store.MILLION
            ? Math.max(SMALL_KEYS, scaled(1_000_000) / divisor)
            : SMALL_KEYS + (hasLargeValues() ? roundUp(REPLACEMENTS * REPLACEABLE) : 0);
  }

  private static int roundUp(int keys) {
    return (keys + BATCH - 1) / BATCH * BATCH;
  }

  /** Half of it compresses well. */
  private static ByteString filler() {
    byte[] bytes = new byte[8 << 10];
    new Random(1).nextBytes(bytes);
    for (int at = 0; at < bytes.length; at += 512) {
      Arrays.fill(bytes, at, at + 256, (byte) '=');
    }
    return ByteString.copyFrom(bytes);
  }

  boolean hasLargeValues() {
    return store == Store.LARGE || store == Store.MIGRATED;
  }

  /** Whether {@link #fill} has compacted the history. */
  boolean hasCompacted() {
    return compacted;
  }

  /** The first of {@link #REPLACEABLE} live keys that nothing else reads or writes. */
  int takeUntouched() {
    untouched += REPLACEABLE;
    return untouched - REPLACEABLE;
  }

  private int scaled(int full) {
    return full / (store == store.full() ? 1 : 10);
  }

  Store kind() {
    return store.full();
  }

  /** The number of live keys. */
  int size() {
    return size;
  }

  /**
   * A revision at which the live keys exist, before the long history and the uncompacted deletes.
   */
  long pastRevision() {
    return pastRevision;
  }

  /** The number of changes to other keys that a resumed watch is behind. */
  int backlog() {
    return kind() == Store.HISTORY || kind() == Store.DELETED ? VERSIONS / divisor : 1_000;
  }

  /** The start of the gap before a live key. */
  String gap(int number) {
    return Shape.word(store) + "." + (10_000_000 + number);
  }

  String key(int number) {
    return gap(number) + "z";
  }

  String lock(int number) {
    return Shape.word(store) + ".lock" + number % LOCKS;
  }

  static ByteString value(String key) {
    if (key.startsWith("large.") || key.startsWith("migrated.")) {
      int bytes = (2 << 10) + Math.floorMod(key.hashCode() * 0x9e3779b1, 6 << 10);
      return ByteString.copyFromUtf8(key).concat(FILLER.substring(0, bytes - key.length()));
    }
    return ByteString.copyFromUtf8(key + "=".repeat(VALUE_BYTES - key.length()));
  }

  static List<String> numbered(String prefix, int count) {
    return IntStream.range(0, count).mapToObj(i -> prefix + (1_000 + i)).toList();
  }

  /**
   * Writes the data.
   *
   * @param protocols of the server; etcd's is the first
   */
  void fill(Setup setup, List<Protocol> protocols) throws IOException, InterruptedException {
    Protocol etcd = protocols.get(0);
    setup.each(
        size / BATCH,
        16,
        batch ->
            etcd.put(
                IntStream.range(batch * BATCH, (batch + 1) * BATCH).mapToObj(this::key).toList(),
                Dataset::value,
                Protocol.Lease.NONE));
    if (kind() == Store.DELETED) {
      putAndDelete(setup, etcd, "c", scaled(DELETED_BATCHES) / divisor);
      compact(setup, protocols);
    } else if (kind() == Store.MIGRATED) {
      setup.each(
          OLD_REVISIONS / divisor,
          256,
          revision -> etcd.put(List.of("clock"), Dataset::value, Protocol.Lease.NONE));
      compact(setup, protocols);
    }
    pastRevision = setup.one(() -> touch(etcd));
    switch (kind()) {
      case DELETED -> putAndDelete(setup, etcd, "u", scaled(DELETED_BATCHES / 10) / divisor);
      case HISTORY -> setup.each(scaled(VERSIONS) / divisor, 256, version -> touch(etcd));
      case LEASES ->
          setup.each(LEASES / divisor, 256, number -> etcd.grant("", Duration.ofHours(1)));
      default -> {}
    }
  }

  private void compact(Setup setup, List<Protocol> protocols)
      throws IOException, InterruptedException {
    long revision = setup.one(() -> touch(protocols.get(0)));
    for (Protocol protocol : protocols) {
      setup.one(() -> protocol.compact(revision));
    }
    compacted = true;
  }

  private CompletableFuture<Long> touch(Protocol protocol) {
    return protocol.put(List.of(key(HOT)), Dataset::value, Protocol.Lease.NONE);
  }

  /**
   * A third each: before the first live key, as in a queue; between the others; as earlier holders
   * of the locks.
   */
  private void putAndDelete(Setup setup, Protocol etcd, String tag, int batches)
      throws IOException, InterruptedException {
    setup.each(
        batches,
        32,
        batch -> {
          String place =
              switch (batch % 3) {
                case 0 -> gap(0);
                case 1 -> gap(1 + batch * (DELETED_BATCHES / 3) / batches);
                default -> lock(batch / 3) + "/";
              };
          String prefix = place + tag + batch + ".";
          return etcd.put(numbered(prefix, BATCH), Dataset::value, Protocol.Lease.NONE)
              .thenCompose(put -> etcd.delete(prefix, prefix + "z"));
        });
  }
}
