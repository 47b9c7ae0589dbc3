// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare.system;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.bench.compare.system.EtcdStreams.EtcdLeases;
import dev.stele.bench.compare.system.EtcdStreams.EtcdWatches;
import dev.stele.bench.compare.system.LeaderChannels.Connection;
import dev.stele.bench.compare.system.LeaderChannels.UnaryReply;
import dev.stele.bench.load.Driver;
import dev.stele.bench.load.Found;
import io.etcd.jetcd.api.Compare;
import io.etcd.jetcd.api.DeleteRangeRequest;
import io.etcd.jetcd.api.KVGrpc;
import io.etcd.jetcd.api.KVGrpc.KVStub;
import io.etcd.jetcd.api.KeyValue;
import io.etcd.jetcd.api.LeaseGrantRequest;
import io.etcd.jetcd.api.LeaseGrantResponse;
import io.etcd.jetcd.api.LeaseGrpc;
import io.etcd.jetcd.api.LeaseRevokeRequest;
import io.etcd.jetcd.api.LeaseRevokeResponse;
import io.etcd.jetcd.api.MaintenanceGrpc;
import io.etcd.jetcd.api.PutRequest;
import io.etcd.jetcd.api.PutResponse;
import io.etcd.jetcd.api.RangeRequest;
import io.etcd.jetcd.api.RangeResponse;
import io.etcd.jetcd.api.RequestOp;
import io.etcd.jetcd.api.StatusRequest;
import io.etcd.jetcd.api.StatusResponse;
import io.etcd.jetcd.api.TxnRequest;
import io.etcd.jetcd.api.TxnResponse;
import io.etcd.jetcd.api.WatchCreateRequest;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A client of etcd's gRPC API. */
final class EtcdDriver implements Driver {
  private static final long STATUS_MILLIS = 1_000;

  private final LeaderChannels<KVStub> channels;
  private final EtcdWatches watches;
  private final EtcdLeases leases;
  private final EtcdClaims claims;

  EtcdDriver(Endpoints endpoints, int connections, int leader) {
    this.channels =
        new LeaderChannels<>(
            endpoints, connections, leader, KVGrpc::newStub, EtcdDriver::askLeader);
    this.watches = new EtcdWatches(channels);
    this.leases = new EtcdLeases(channels);
    this.claims = new EtcdClaims(channels);
  }

  private static CompletableFuture<Integer> askLeader(Connection<KVStub> connection) {
    // A follower may report a dead leader, so only a node that reports itself counts.
    UnaryReply<StatusResponse, Integer> reply =
        new UnaryReply<>(
            status ->
                status.getLeader() == status.getHeader().getMemberId() ? connection.node() : -1,
            failure -> {});
    MaintenanceGrpc.newStub(connection.channel())
        .withDeadlineAfter(STATUS_MILLIS, TimeUnit.MILLISECONDS)
        .status(StatusRequest.getDefaultInstance(), reply);
    return reply;
  }

  @Override
  public CompletableFuture<Long> put(String key, byte[] value) {
    Connection<KVStub> connection = channels.next();
    UnaryReply<PutResponse, Long> reply =
        new UnaryReply<>(answer -> answer.getHeader().getRevision(), connection);
    connection.stub().put(putOf(key, value), reply);
    return reply;
  }

  private static PutRequest putOf(String key, byte[] value) {
    return PutRequest.newBuilder()
        .setKey(ByteString.copyFromUtf8(key))
        .setValue(UnsafeByteOperations.unsafeWrap(value))
        .build();
  }

  @Override
  public CompletableFuture<Found> get(String key, boolean linearizable) {
    Connection<KVStub> connection = channels.next();
    UnaryReply<RangeResponse, Found> reply = new UnaryReply<>(EtcdDriver::found, connection);
    RangeRequest request =
        RangeRequest.newBuilder()
            .setKey(ByteString.copyFromUtf8(key))
            .setSerializable(!linearizable)
            .build();
    connection.stub().range(request, reply);
    return reply;
  }

  private static Found found(RangeResponse found) {
    if (found.getKvsCount() == 0) {
      throw new NoSuchElementException("no such key");
    }
    KeyValue pair = found.getKvs(0);
    return new Found(pair.getModRevision(), ByteBuffer.wrap(pair.getValue().toByteArray()));
  }

  @Override
  public CompletableFuture<Void> transact(String guard, String first, String second, byte[] value) {
    Connection<KVStub> connection = channels.next();
    UnaryReply<TxnResponse, Void> reply = new UnaryReply<>(EtcdDriver::succeeded, connection);
    TxnRequest request =
        TxnRequest.newBuilder()
            .addCompare(
                Compare.newBuilder()
                    .setKey(ByteString.copyFromUtf8(guard))
                    .setTarget(Compare.CompareTarget.CREATE)
                    .setResult(Compare.CompareResult.GREATER)
                    .setCreateRevision(0))
            .addSuccess(RequestOp.newBuilder().setRequestPut(putOf(first, value)))
            .addSuccess(RequestOp.newBuilder().setRequestPut(putOf(second, value)))
            .build();
    connection.stub().txn(request, reply);
    return reply;
  }

  private static @Nullable Void succeeded(TxnResponse response) {
    if (!response.getSucceeded()) {
      throw new NoSuchElementException("the guard does not exist");
    }
    return null;
  }

  @Override
  public AutoCloseable watch(String prefix, Consumer<byte[]> changes) {
    return watches.watch(prefix, changes);
  }

  @Override
  public CompletableFuture<String> grant(String name, long ttlMillis) {
    Connection<KVStub> connection = channels.next();
    UnaryReply<LeaseGrantResponse, String> reply =
        new UnaryReply<>(lease -> Long.toString(lease.getID()), connection);
    // etcd counts leases in whole seconds.
    long seconds = Math.max(1, (ttlMillis + 999) / 1_000);
    LeaseGrpc.newStub(connection.channel())
        .leaseGrant(LeaseGrantRequest.newBuilder().setTTL(seconds).build(), reply);
    return reply;
  }

  @Override
  public CompletableFuture<Void> renew(List<String> names) {
    return leases.renew(names);
  }

  @Override
  public CompletableFuture<Void> release(String lease) {
    return claims.release(lease);
  }

  @Override
  public CompletableFuture<Void> fillPool(String pool, int items) {
    return claims.fill(pool, items);
  }

  @Override
  public CompletableFuture<Optional<String>> claim(String pool, String lease, int among) {
    return claims.claim(pool, lease, among);
  }

  @Override
  public CompletableFuture<?> create(String key, byte[] value) {
    PutRequest put = putOf(key, value);
    TxnRequest request =
        TxnRequest.newBuilder()
            .addCompare(
                Compare.newBuilder()
                    .setKey(put.getKey())
                    .setTarget(Compare.CompareTarget.MOD)
                    .setResult(Compare.CompareResult.EQUAL)
                    .setModRevision(0))
            .addSuccess(RequestOp.newBuilder().setRequestPut(put))
            .build();
    return claims
        .txn(request)
        .thenAccept(
            response -> {
              if (!response.getSucceeded()) {
                throw new IllegalStateException(key + " already exists");
              }
            });
  }

  @Override
  public CompletableFuture<Integer> list(String prefix, int pageSize, boolean thenWatch) {
    WatchCreateRequest.Builder watch =
        EtcdWatches.ofPrefix(prefix).setPrevKv(true).setProgressNotify(true);
    RangeRequest first =
        RangeRequest.newBuilder()
            .setKey(watch.getKey())
            .setRangeEnd(watch.getRangeEnd())
            .setLimit(pageSize)
            .build();
    CompletableFuture<Listed> listed = pages(first, 0);
    return thenWatch
        ? listed.thenCompose(
            all ->
                watches
                    .establish(watch.setStartRevision(all.revision() + 1))
                    .thenApply(established -> all.count()))
        : listed.thenApply(Listed::count);
  }

  private record Listed(int count, long revision) {}

  /** Reads this page and the following ones, all at the revision of the first. */
  private CompletableFuture<Listed> pages(RangeRequest request, int before) {
    Connection<KVStub> connection = channels.next();
    UnaryReply<RangeResponse, RangeResponse> reply = new UnaryReply<>(page -> page, connection);
    connection.stub().range(request, reply);
    return reply.thenCompose(
        page -> {
          int size = page.getKvsCount();
          long revision = before == 0 ? page.getHeader().getRevision() : request.getRevision();
          // Kubernetes relies on the count field, not on the more field.
          if (page.getCount() <= size) {
            return CompletableFuture.completedFuture(new Listed(before + size, revision));
          }
          ByteString next = page.getKvs(size - 1).getKey().concat(ByteString.copyFrom(new byte[1]));
          return pages(
              request.toBuilder().setKey(next).setRevision(revision).build(), before + size);
        });
  }

  @Override
  public void close() {
    channels.close();
  }

  /**
   * Claims written by hand. {@code idle/POOL/ITEM} has the item's epoch until a client takes it.
   * {@code owned/POOL/ITEM} has its owner and the next epoch, under the owner's lease.
   */
  static final class EtcdClaims {
    /** The default limit of operations per transaction. */
    private static final int TXN_MAX_OPERATIONS = 128;

    private static final ByteString FIRST_EPOCH = ByteString.copyFromUtf8("0");

    private final LeaderChannels<KVStub> channels;

    EtcdClaims(LeaderChannels<KVStub> channels) {
      this.channels = channels;
    }

    private static String idle(String pool) {
      return "idle/" + pool + "/";
    }

    CompletableFuture<Void> release(String lease) {
      Connection<KVStub> connection = channels.next();
      UnaryReply<LeaseRevokeResponse, Void> reply =
          new UnaryReply<>(EtcdClaims::nothing, connection);
      LeaseGrpc.newStub(connection.channel())
          .leaseRevoke(LeaseRevokeRequest.newBuilder().setID(Long.parseLong(lease)).build(), reply);
      return reply;
    }

    private static @Nullable Void nothing(LeaseRevokeResponse response) {
      return null;
    }

    CompletableFuture<Void> fill(String pool, int items) {
      List<CompletableFuture<TxnResponse>> parts = new ArrayList<>();
      for (int from = 0; from < items; from += TXN_MAX_OPERATIONS) {
        TxnRequest.Builder part = TxnRequest.newBuilder();
        for (int item = from; item < Math.min(items, from + TXN_MAX_OPERATIONS); item++) {
          ByteString key =
              ByteString.copyFromUtf8(idle(pool) + String.format(Locale.ROOT, "%06d", item));
          part.addSuccess(
              RequestOp.newBuilder()
                  .setRequestPut(PutRequest.newBuilder().setKey(key).setValue(FIRST_EPOCH)));
        }
        parts.add(txn(part.build()));
      }
      return CompletableFuture.allOf(parts.toArray(CompletableFuture[]::new));
    }

    /** Reads idle items, chooses one and tries to take it, until it succeeds or none is idle. */
    CompletableFuture<Optional<String>> claim(String pool, String lease, int among) {
      return range(pool, among)
          .thenCompose(
              idle -> {
                if (idle.isEmpty()) {
                  return CompletableFuture.completedFuture(Optional.empty());
                }
                KeyValue picked = idle.get(ThreadLocalRandom.current().nextInt(idle.size()));
                String item = picked.getKey().toStringUtf8().substring(idle(pool).length());
                return take(pool, item, picked, Long.parseLong(lease))
                    .thenCompose(
                        took ->
                            took
                                ? CompletableFuture.completedFuture(Optional.of(item))
                                : claim(pool, lease, among));
              });
    }

    private CompletableFuture<List<KeyValue>> range(String pool, int limit) {
      Connection<KVStub> connection = channels.next();
      UnaryReply<RangeResponse, List<KeyValue>> reply =
          new UnaryReply<>(RangeResponse::getKvsList, connection);
      String prefix = idle(pool);
      // The slash's successor ends the range of the prefix.
      String end = prefix.substring(0, prefix.length() - 1) + "0";
      connection
          .stub()
          .range(
              RangeRequest.newBuilder()
                  .setKey(ByteString.copyFromUtf8(prefix))
                  .setRangeEnd(ByteString.copyFromUtf8(end))
                  .setLimit(limit)
                  .build(),
              reply);
      return reply;
    }

    private CompletableFuture<Boolean> take(String pool, String item, KeyValue idle, long lease) {
      long epoch = Long.parseLong(idle.getValue().toStringUtf8()) + 1;
      return txn(TxnRequest.newBuilder()
              .addCompare(
                  Compare.newBuilder()
                      .setKey(idle.getKey())
                      .setTarget(Compare.CompareTarget.MOD)
                      .setResult(Compare.CompareResult.EQUAL)
                      .setModRevision(idle.getModRevision()))
              .addSuccess(
                  RequestOp.newBuilder()
                      .setRequestDeleteRange(DeleteRangeRequest.newBuilder().setKey(idle.getKey())))
              .addSuccess(
                  RequestOp.newBuilder()
                      .setRequestPut(
                          PutRequest.newBuilder()
                              .setKey(ByteString.copyFromUtf8("owned/" + pool + "/" + item))
                              .setValue(ByteString.copyFromUtf8(lease + ":" + epoch))
                              .setLease(lease)))
              .build())
          .thenApply(TxnResponse::getSucceeded);
    }

    private CompletableFuture<TxnResponse> txn(TxnRequest request) {
      Connection<KVStub> connection = channels.next();
      UnaryReply<TxnResponse, TxnResponse> reply = new UnaryReply<>(answer -> answer, connection);
      connection.stub().txn(request, reply);
      return reply;
    }
  }
}
