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

/** Random requests on a few keys and leases. Some are invalid. Revisions are etcd's. */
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

  static final ByteString TO_THE_END = ByteString.copyFrom(new byte[1]);

  private static final List<Long> LEASES = List.of(1L, 2L, Long.MAX_VALUE, -5L);

  /** No lease expires during a run. */
  private static final long TTL_SECONDS = 100_000;

  private final Random random;
  private final LongSupplier revision;

  /**
   * @param revision etcd's current one
   */
  RandomRequests(long seed, LongSupplier revision) {
    this.random = new Random(seed);
    this.revision = revision;
  }

  Message next() {
    int percent = random.nextInt(100);
    if (percent < 25) {
      return range();
    } else if (percent < 50) {
      return put();
    } else if (percent < 54) {
      return delete();
    } else if (percent < 86) {
      return txn(0);
    } else if (percent < 88) {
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
    return oneIn(150) ? ByteString.EMPTY : any(KEYS);
  }

  private ByteString rangeEnd() {
    return oneIn(3) ? TO_THE_END : any(KEYS);
  }

  private ByteString value() {
    if (oneIn(60)) {
      // Together, a few of these exceed one piece of a response.
      return EtcdStubs.text(
          Character.toString('a' + random.nextInt(3)).repeat(1 + random.nextInt(400_000)));
    }
    return oneIn(3) ? any(KEYS) : EtcdStubs.text(any(List.of("", "x", "y")));
  }

  /** Mostly recent; sometimes long past, in the future or negative. */
  private long revision() {
    long now = revision.getAsLong();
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
            .setKey(any(KEYS))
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
            .setKey(any(KEYS))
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
