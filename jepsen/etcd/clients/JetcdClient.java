// SPDX-License-Identifier: Apache-2.0
import static java.nio.charset.StandardCharsets.UTF_8;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.KV;
import io.etcd.jetcd.election.LeaderKey;
import io.etcd.jetcd.lock.LockResponse;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.watch.WatchEvent;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;

/** Uses KV, a watch, a lease, a lock and an election through jetcd. Arguments: HOST:PORT PREFIX. */
final class JetcdClient {
  private JetcdClient() {}

  public static void main(String[] args) throws InterruptedException {
    try (Client store = Client.builder().endpoints("http://" + args[0]).build()) {
      keysAndLeases(store, bytes(args[1] + "/a"));
      lock(store, bytes(args[1] + "-lock"));
      election(store, bytes(args[1] + "-election"));
    }
  }

  private static void keysAndLeases(Client store, ByteSequence key) throws InterruptedException {
    KV kv = store.getKVClient();
    long first = kv.put(key, bytes("1")).join().getHeader().getRevision();
    BlockingQueue<WatchEvent> events = new LinkedBlockingQueue<>();
    store
        .getWatchClient()
        .watch(
            key,
            WatchOption.builder().withRevision(first).build(),
            response -> events.addAll(response.getEvents()));

    long lease = grant(store);
    Cmp unchanged = new Cmp(key, Cmp.Op.EQUAL, CmpTarget.modRevision(first));
    Op put = Op.put(key, bytes("2"), PutOption.builder().withLeaseId(lease).build());
    expect(true, kv.txn().If(unchanged).Then(put).commit().join().isSucceeded());
    expect(false, kv.txn().If(unchanged).Then(put).commit().join().isSucceeded());
    expect(lease, kv.get(key).join().getKvs().get(0).getLease());
    expect(300L, store.getLeaseClient().keepAliveOnce(lease).join().getTTL());
    store.getLeaseClient().revoke(lease).join();

    expect(bytes("1"), events.take().getKeyValue().getValue());
    expect(bytes("2"), events.take().getKeyValue().getValue());
    expect(WatchEvent.EventType.DELETE, events.take().getEventType());
  }

  private static void lock(Client store, ByteSequence name) {
    ByteSequence held = store.getLockClient().lock(name, grant(store)).join().getKey();
    CompletableFuture<LockResponse> waiter = store.getLockClient().lock(name, grant(store));
    GetOption contenders = GetOption.builder().isPrefix(true).withCountOnly(true).build();
    while (store.getKVClient().get(name, contenders).join().getCount() < 2) {
      expect(false, waiter.isDone());
    }
    expect(false, waiter.isDone());
    store.getLockClient().unlock(held).join();
    expect(true, waiter.join().getKey().startsWith(name));
  }

  private static void election(Client store, ByteSequence name) {
    LeaderKey leader =
        store.getElectionClient().campaign(name, grant(store), bytes("one")).join().getLeader();
    store.getElectionClient().proclaim(leader, bytes("two")).join();
    expect(bytes("two"), store.getElectionClient().leader(name).join().getKv().getValue());
    store.getElectionClient().resign(leader).join();
  }

  private static long grant(Client store) {
    return store.getLeaseClient().grant(300).join().getID();
  }

  private static ByteSequence bytes(String text) {
    return ByteSequence.from(text, UTF_8);
  }

  private static void expect(Object expected, Object actual) {
    if (!expected.equals(actual)) {
      throw new AssertionError("expected " + expected + ", found " + actual);
    }
  }
}
