// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.features;

import static com.google.protobuf.ByteString.copyFromUtf8;
import static dev.stele.bench.features.Trial.each;
import static dev.stele.bench.features.Trial.expect;

import com.google.protobuf.ByteString;
import io.etcd.jetcd.api.CampaignRequest;
import io.etcd.jetcd.api.DeleteRangeRequest;
import io.etcd.jetcd.api.ElectionGrpc;
import io.etcd.jetcd.api.KVGrpc;
import io.etcd.jetcd.api.LeaseGrantRequest;
import io.etcd.jetcd.api.LeaseGrpc;
import io.etcd.jetcd.api.LeaseRevokeRequest;
import io.etcd.jetcd.api.PutRequest;
import io.etcd.jetcd.api.RangeRequest;
import io.etcd.jetcd.api.RangeResponse;
import io.etcd.jetcd.api.ResignRequest;
import io.etcd.jetcd.api.TxnRequest;
import io.etcd.jetcd.api.WatchCreateRequest;
import io.etcd.jetcd.api.WatchGrpc;
import io.etcd.jetcd.api.WatchRequest;
import io.etcd.jetcd.api.lock.LockGrpc;
import io.etcd.jetcd.api.lock.LockRequest;
import io.etcd.jetcd.api.lock.UnlockRequest;
import io.grpc.ManagedChannel;
import java.util.List;
import java.util.stream.IntStream;

/** etcd's protocol, through the generated stubs. */
record EtcdJobs(ManagedChannel channel) implements Plain {
  private KVGrpc.KVBlockingStub kv() {
    return KVGrpc.newBlockingStub(channel);
  }

  private static PutRequest.Builder putOf(String key, int item) {
    return PutRequest.newBuilder()
        .setKey(copyFromUtf8(key))
        .setValue(copyFromUtf8(Item.json(item)));
  }

  private static RangeRequest.Builder range(String prefix) {
    return RangeRequest.newBuilder().setKey(copyFromUtf8(prefix)).setRangeEnd(end(prefix));
  }

  private static ByteString end(String prefix) {
    return copyFromUtf8(prefix.substring(0, prefix.length() - 1) + "0");
  }

  @Override
  public void put(String key, int item) {
    var _ = kv().put(putOf(key, item).build());
  }

  @Override
  public void putAll(String prefix, int first, int end) {
    putAll(prefix, first, end, 0);
  }

  private void putAll(String prefix, int first, int end, long lease) {
    TxnRequest.Builder txn = TxnRequest.newBuilder();
    IntStream.range(first, end)
        .forEach(i -> txn.addSuccessBuilder().setRequestPut(putOf(prefix + i, i).setLease(lease)));
    var _ = kv().txn(txn.build());
  }

  @Override
  public void get(String key) {
    expect(
        1, kv().range(RangeRequest.newBuilder().setKey(copyFromUtf8(key)).build()).getKvsCount());
  }

  @Override
  public int list(String prefix) {
    return kv().range(range(prefix).build()).getKvsCount();
  }

  List<Job> keys() {
    return List.of(
        new Job(
            "transaction",
            10,
            t ->
                t.puts(t.n)
                    .time(
                        1,
                        i -> {
                          TxnRequest.Builder txn = TxnRequest.newBuilder();
                          txn.addCompareBuilder().setKey(copyFromUtf8(t.prefix + 0)).setVersion(i);
                          txn.addSuccessBuilder()
                              .setRequestPut(putOf(t.prefix + 0, i).setPrevKv(true));
                          expect(1, kv().txn(txn.build()).getResponsesCount());
                        })),
        new Job(
            "count",
            1000,
            t ->
                t.list(t.n)
                    .time(() ->
                        expect(
                            t.n,
                            kv().range(range(t.stored(t.n)).setCountOnly(true).build())
                                .getCount()))),
        new Job(
            "list in pages of 500",
            1000,
            t -> t.list(t.n).time(() -> expect(t.n, pages(t.stored(t.n))))),
        new Job(
            "list by revision",
            1000,
            t ->
                t.list(t.n)
                    .time(() ->
                        expect(
                            t.n,
                            kv().range(
                                    range(t.stored(t.n))
                                        .setSortTarget(RangeRequest.SortTarget.MOD)
                                        .setSortOrder(RangeRequest.SortOrder.DESCEND)
                                        .build())
                                .getKvsCount()))));
  }

  List<Job> changes() {
    return List.of(
        new Job(
            "delete a prefix",
            500,
            t -> {
              var all =
                  DeleteRangeRequest.newBuilder()
                      .setKey(copyFromUtf8(t.filled()))
                      .setRangeEnd(end(t.prefix));
              t.batches(t.n).time(() -> expect(t.n, kv().deleteRange(all.build()).getDeleted()));
            }),
        new Job(
            "watch",
            100,
            t ->
                t.puts(t.n, 16)
                    .time(() -> {
                      Trial.Action events = watch(t, revision() + 1);
                      each(t.n, 16, i -> put(t.prefix + i, i));
                      events.run();
                    })),
        new Job(
            "watch that catches up",
            500,
            t -> {
              long from = revision() + 1;
              t.filled();
              t.list(t.n).time(() -> watch(t, from).run());
            }));
  }

  List<Job> leases() {
    var locks = LockGrpc.newBlockingStub(channel);
    var elections = ElectionGrpc.newBlockingStub(channel);
    return List.of(
        new Job("lease", 10, t -> t.puts(2 * t.n).time(1, _ -> revoke(grant()))),
        new Job(
            "keys of a lease",
            500,
            t ->
                t.puts(2)
                    .batches(t.n)
                    .time(() -> {
                      long lease = grant();
                      for (int first = 0; first < t.n; first += BATCH) {
                        putAll(t.prefix, first, Math.min(t.n, first + BATCH), lease);
                      }
                      revoke(lease);
                    })),
        new Job(
            "lock with waiters",
            10,
            t -> {
              long[] leases = grant(t.n);
              t.puts(2 * t.n)
                  .time(
                      t.n,
                      i -> {
                        var held =
                            locks.lock(
                                LockRequest.newBuilder()
                                    .setName(copyFromUtf8(t.id))
                                    .setLease(leases[i])
                                    .build());
                        var _ =
                            locks.unlock(UnlockRequest.newBuilder().setKey(held.getKey()).build());
                      });
            }),
        new Job(
            "elections",
            10,
            t -> {
              var campaign =
                  CampaignRequest.newBuilder()
                      .setName(copyFromUtf8(t.id))
                      .setLease(grant())
                      .build();
              t.puts(2 * t.n)
                  .time(
                      1,
                      _ -> {
                        var _ =
                            elections.resign(
                                ResignRequest.newBuilder()
                                    .setLeader(elections.campaign(campaign).getLeader())
                                    .build());
                      });
            }));
  }

  private int pages(String prefix) {
    RangeRequest.Builder request = range(prefix).setLimit(500);
    for (int count = 0; ; ) {
      RangeResponse page = kv().range(request.build());
      count += page.getKvsCount();
      if (!page.getMore()) {
        return count;
      }
      request.setKey(page.getKvsList().getLast().getKey().concat(copyFromUtf8("\0")));
      request.setRevision(
          request.getRevision() == 0 ? page.getHeader().getRevision() : request.getRevision());
    }
  }

  private long revision() {
    return kv().range(range("-/").build()).getHeader().getRevision();
  }

  /** Starts a watch, and returns the wait for the trial's number of events. */
  private Trial.Action watch(Trial t, long from) throws Exception {
    var stream = WatchGrpc.newBlockingV2Stub(channel).watch();
    t.open(() -> stream.cancel("the job has ended", null));
    stream.write(
        WatchRequest.newBuilder()
            .setCreateRequest(
                WatchCreateRequest.newBuilder()
                    .setKey(copyFromUtf8(t.prefix))
                    .setRangeEnd(end(t.prefix))
                    .setStartRevision(from))
            .build());
    return () -> {
      for (int events = 0; events < t.n; ) {
        events += stream.read().getEventsCount();
      }
    };
  }

  private long grant() {
    return LeaseGrpc.newBlockingStub(channel)
        .leaseGrant(LeaseGrantRequest.newBuilder().setTTL(600).build())
        .getID();
  }

  private long[] grant(int count) throws Exception {
    long[] leases = new long[count];
    each(count, 16, i -> leases[i] = grant());
    return leases;
  }

  private void revoke(long lease) {
    var _ =
        LeaseGrpc.newBlockingStub(channel)
            .leaseRevoke(LeaseRevokeRequest.newBuilder().setID(lease).build());
  }
}
