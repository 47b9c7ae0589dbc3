// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.stele.proto.etcd.CompactionRequest;
import dev.stele.proto.etcd.Compare;
import dev.stele.proto.etcd.DeleteRangeRequest;
import dev.stele.proto.etcd.LeaseGrantRequest;
import dev.stele.proto.etcd.LeaseKeepAliveRequest;
import dev.stele.proto.etcd.LeaseLeasesRequest;
import dev.stele.proto.etcd.LeaseRevokeRequest;
import dev.stele.proto.etcd.LeaseTimeToLiveRequest;
import dev.stele.proto.etcd.PutRequest;
import dev.stele.proto.etcd.RangeRequest;
import dev.stele.proto.etcd.RangeRequest.SortOrder;
import dev.stele.proto.etcd.RangeRequest.SortTarget;
import dev.stele.proto.etcd.RequestOp;
import dev.stele.proto.etcd.TxnRequest;
import dev.stele.proto.etcd.WatchCreateRequest;
import dev.stele.proto.etcd.WatchCreateRequest.FilterType;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Random;
import java.util.function.LongSupplier;
import java.util.stream.Stream;

/** Random requests on a fixed set of keys and leases. Some are invalid. Revisions are etcd's. */
final class RandomRequests {
  /** Around each boundary of the key encoding, and prefixes of each other. */
  private static final List<ByteString> KEYS =
      Stream.of(
              "\0",
              "\0\0",
              " ",
              "!",
              "!21",
              "\"",
              ".",
              "/",
              "//",
              "/=",
              "/a",
              "/a/",
              "/a/b",
              "/a0",
              "0",
              "a",
              "a\0",
              "b",
              "}",
              "~",
              "~7e",
              "\177",
              "\303\251",
              "\377",
              "\377\377")
          .map(key -> ByteString.copyFrom(key, StandardCharsets.ISO_8859_1))
          .toList();

  /** In order. Those that differ in trailing zero bytes resemble the slots of retained rows. */
  static final List<ByteString> MANY_KEYS =
      Stream.of("", "/registry/", "k\0", "long/" + "a".repeat(1_200), "p q!", "u/", "\376")
          .map(prefix -> ByteString.copyFrom(prefix, StandardCharsets.ISO_8859_1))
          .flatMap(prefix -> KEYS.stream().map(prefix::concat))
          .flatMap(key -> Stream.of(key, key.concat(EtcdStubs.text("\0"))))
          .distinct()
          .sorted(ByteString.unsignedLexicographicalComparator())
          .toList();

  static final ByteString TO_THE_END = ByteString.copyFrom(new byte[1]);

  private static final List<Long> LEASES = List.of(1L, 2L, Long.MAX_VALUE, -5L);

  /** No lease expires during a run. */
  private static final long TTL_SECONDS = 100_000;

  private final Random random;
  private final LongSupplier revision;
  private final boolean isLarge;
  private List<ByteString> keys = KEYS;

  /**
   * @param revision etcd's current one
   */
  RandomRequests(long seed, LongSupplier revision) {
    this(seed, revision, false);
  }

  private RandomRequests(long seed, LongSupplier revision, boolean isLarge) {
    this.isLarge = isLarge;
    this.random = new Random(seed);
    this.revision = revision;
  }

  /**
   * Requests on {@link #MANY_KEYS}, with values of all sizes. Each touches only neighboring keys,
   * and none compacts, so that keys and history can grow old.
   */
  static RandomRequests onLargeStore(long seed, LongSupplier revision) {
    return new RandomRequests(seed, revision, true);
  }

  /** A value that does not compress. */
  ByteString bytes(int size) {
    byte[] bytes = new byte[size];
    random.nextBytes(bytes);
    return ByteString.copyFrom(bytes);
  }

  /** A value whose size is near a power of two, where encodings and buffers have their limits. */
  ByteString bytesUpTo(int exponent) {
    return bytes(Math.max(0, (1 << random.nextInt(4, exponent + 1)) + random.nextInt(-40, 4)));
  }

  Message nextWrite() {
    return Stream.generate(this::next)
        .filter(it ->
            it instanceof PutRequest
                || it instanceof DeleteRangeRequest
                || it instanceof TxnRequest)
        .findFirst()
        .orElseThrow();
  }

  Message next() {
    if (isLarge) {
      // As the end of a range, the first key would mean all keys.
      int first = random.nextInt(1, MANY_KEYS.size() - KEYS.size() + 1);
      keys = MANY_KEYS.subList(first, first + KEYS.size());
    }
    int percent = random.nextInt(100);
    if (percent < 25) {
      return range();
    } else if (percent < 50) {
      return put();
    } else if (percent < 54) {
      return delete();
    } else if (percent < 86) {
      return txn(0);
    } else if (percent < 88 && !isLarge) {
      return CompactionRequest.newBuilder().setRevision(revision()).build();
    }
    return percent < 98 ? lease() : watch();
  }

  private boolean oneIn(int chances) {
    return random.nextInt(chances) == 0;
  }

  private <T> T any(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  private ByteString key() {
    return oneIn(150) ? ByteString.EMPTY : any(keys);
  }

  private ByteString rangeEnd() {
    return oneIn(3) && !isLarge ? TO_THE_END : any(keys);
  }

  private ByteString value() {
    if (isLarge && oneIn(2)) {
      return bytesUpTo(16);
    }
    if (oneIn(60)) {
      // Together, a few of these exceed one piece of a response.
      return EtcdStubs.text(
          Character.toString('a' + random.nextInt(3)).repeat(1 + random.nextInt(400_000)));
    }
    return oneIn(3) ? any(keys) : EtcdStubs.text(any(List.of("", "x", "y")));
  }

  /** Mostly recent; sometimes long past, in the future or negative. */
  private long revision() {
    long now = revision.getAsLong();
    if (isLarge && oneIn(2)) {
      return 1 + random.nextLong(now);
    }
    return switch (random.nextInt(20)) {
      case 0 -> -1;
      case 1 -> now + 1 + random.nextInt(2);
      case 2, 3 -> 1 + random.nextLong(now);
      default -> Math.max(1, now - random.nextInt(12));
    };
  }

  private long revisionOrNone(int oneIn) {
    return oneIn(oneIn) ? revision() : 0;
  }

  private RangeRequest range() {
    RangeRequest.Builder range =
        RangeRequest.newBuilder()
            .setKey(key())
            .setRangeEnd(oneIn(4) ? ByteString.EMPTY : rangeEnd())
            .setRevision(revisionOrNone(4))
            .setLimit(oneIn(2) ? random.nextInt(-1, 6) : 0)
            .setSerializable(oneIn(4))
            .setKeysOnly(oneIn(5))
            .setCountOnly(oneIn(10))
            .setMinModRevision(revisionOrNone(10))
            .setMaxModRevision(revisionOrNone(10))
            .setMinCreateRevision(revisionOrNone(10))
            .setMaxCreateRevision(revisionOrNone(10));
    if (oneIn(2)) {
      range.setSortOrderValue(random.nextInt(3)).setSortTargetValue(random.nextInt(5));
    }
    if (range.getSortOrder() == SortOrder.NONE && range.getSortTarget() != SortTarget.KEY) {
      // A known difference: here etcd applies the limit before it sorts.
      range.clearLimit();
    }
    return range.build();
  }

  private PutRequest put() {
    boolean ignoreValue = oneIn(12);
    boolean ignoreLease = oneIn(12);
    return PutRequest.newBuilder()
        .setKey(key())
        .setValue(ignoreValue && !oneIn(10) ? ByteString.EMPTY : value())
        .setLease(oneIn(ignoreLease ? 10 : 5) ? any(LEASES) : 0)
        .setPrevKv(oneIn(2))
        .setIgnoreValue(ignoreValue)
        .setIgnoreLease(ignoreLease)
        .build();
  }

  private DeleteRangeRequest delete() {
    return DeleteRangeRequest.newBuilder()
        .setKey(key())
        .setRangeEnd(oneIn(3) ? rangeEnd() : ByteString.EMPTY)
        .setPrevKv(oneIn(2))
        .build();
  }

  private TxnRequest txn(int depth) {
    TxnRequest.Builder txn = TxnRequest.newBuilder();
    int compares = oneIn(60) ? random.nextInt(124, 131) : random.nextInt(3);
    Stream.generate(this::compare).limit(compares).forEach(txn::addCompare);
    Stream.generate(() -> step(depth)).limit(random.nextInt(5)).forEach(txn::addSuccess);
    Stream.generate(() -> step(depth)).limit(random.nextInt(4)).forEach(txn::addFailure);
    return txn.build();
  }

  private RequestOp step(int depth) {
    RequestOp.Builder op = RequestOp.newBuilder();
    return switch (random.nextInt(depth < 2 ? 10 : 9)) {
      case 0, 1, 2, 3 -> op.setRequestRange(rangeInTxn()).build();
      case 4, 5, 6, 7 -> op.setRequestPut(put()).build();
      case 8 -> op.setRequestDeleteRange(delete()).build();
      default -> op.setRequestTxn(txn(depth + 1)).build();
    };
  }

  /** A known difference: inside a transaction, etcd reports a negative revision as compacted. */
  private RangeRequest rangeInTxn() {
    RangeRequest range = range();
    return range.toBuilder().setRevision(Math.max(0, range.getRevision())).build();
  }

  private Compare compare() {
    int target = random.nextInt(5);
    Compare.Builder compare =
        Compare.newBuilder()
            .setKey(any(keys))
            .setRangeEnd(oneIn(4) ? rangeEnd() : ByteString.EMPTY)
            .setResultValue(random.nextInt(4))
            .setTargetValue(target);
    if (oneIn(500)) {
      compare.clearKey();
    }
    // Sometimes the operand does not match the target.
    return switch (oneIn(20) ? random.nextInt(5) : target) {
      case 0 -> compare.setVersion(random.nextInt(-1, 4)).build();
      case 1 -> compare.setCreateRevision(revisionOrNone(2)).build();
      case 2 -> compare.setModRevision(revisionOrNone(2)).build();
      case 3 -> compare.setValue(EtcdStubs.text(any(List.of("", "x", "y")))).build();
      default -> compare.setLease(oneIn(2) ? 0 : any(LEASES)).build();
    };
  }

  private Message lease() {
    long id = any(LEASES);
    return switch (random.nextInt(10)) {
      case 0, 1, 2, 3 -> LeaseGrantRequest.newBuilder().setID(id).setTTL(ttl()).build();
      case 4 -> LeaseRevokeRequest.newBuilder().setID(id).build();
      case 5, 6 -> LeaseTimeToLiveRequest.newBuilder().setID(id).setKeys(!oneIn(4)).build();
      case 7 -> LeaseLeasesRequest.getDefaultInstance();
      default -> LeaseKeepAliveRequest.newBuilder().setID(id).build();
    };
  }

  private long ttl() {
    return oneIn(8) ? 9_000_000_000L + random.nextInt(2) : TTL_SECONDS + random.nextInt(10);
  }

  private WatchCreateRequest watch() {
    WatchCreateRequest.Builder watch =
        WatchCreateRequest.newBuilder()
            .setKey(any(keys))
            .setRangeEnd(oneIn(4) ? ByteString.EMPTY : rangeEnd())
            .setStartRevision(Math.max(0, Math.min(revision.getAsLong(), revision())))
            .setPrevKv(oneIn(2))
            .setWatchId(oneIn(3) ? 7 : 0);
    if (oneIn(3)) {
      watch.addFilters(oneIn(2) ? FilterType.NOPUT : FilterType.NODELETE);
    }
    return watch.build();
  }
}
