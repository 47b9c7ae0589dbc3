// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.election;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.EntryApplier;
import dev.stele.server.core.command.EtcdStep;
import dev.stele.server.core.command.EtcdTxn;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.EtcdHead;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.core.view.History;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.StateStore;
import dev.stele.server.storage.MapStateStore;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

final class CandidateIndexTest {
  private static final int WAITERS = 1_024;

  private final MapStateStore store = new MapStateStore();
  private final Candidates candidates = Candidates.named(ByteString.copyFromUtf8("lock"));
  private final CandidateIndex index = new CandidateIndex(candidates);
  private long rowsRead;

  @BeforeEach
  void form() {
    decide(new FormCluster(new ClusterIdentity("c", 0), 4, new TreeMap<>()));
  }

  @AfterEach
  void close() {
    store.close();
  }

  private long decide(Command command) {
    Stamp stamp = new Stamp(1, store.meta().storeTimeMillis() + 1, 0);
    store.commit(
        new LogPosition(1, store.applied().index() + 1),
        EntryApplier.decide(store.latest(), stamp, List.of(command)).effects());
    return store.meta().revision();
  }

  private long write(EtcdStep... steps) {
    return decide(new EtcdTxn(List.of(), List.of(steps), List.of()));
  }

  private static EtcdStep put(String key) {
    return new EtcdStep.Put(Bytes.utf8(key), Bytes.EMPTY, 0, false, false, false);
  }

  private static EtcdStep delete(String key) {
    return new EtcdStep.Delete(Bytes.utf8(key), Bytes.EMPTY, false);
  }

  private static Key key(int waiter) {
    return Candidates.encode(ByteString.copyFromUtf8("lock/" + waiter));
  }

  /** A snapshot of the latest state that adds to {@link #rowsRead}. */
  @SuppressWarnings("unchecked")
  private StateStore.Snapshot counted() {
    StateStore.Snapshot snapshot = store.snapshot();
    InvocationHandler handler =
        (proxy, method, arguments) -> {
          switch (method.getName()) {
            case "row" -> rowsRead++;
            case "scanHeads" -> arguments[2] = count().and((Predicate<EtcdHead>) arguments[2]);
            case "scanChanges" -> arguments[1] = count((History.ChangeVisitor) arguments[1]);
            case "etcdBefore", "fact" -> {
              return InvocationHandler.invokeDefault(proxy, method, arguments);
            }
            default -> {}
          }
          return method.invoke(snapshot, arguments);
        };
    Class<?>[] types = {StateStore.Snapshot.class};
    return (StateStore.Snapshot) Proxy.newProxyInstance(types[0].getClassLoader(), types, handler);
  }

  private Predicate<EtcdHead> count() {
    return head -> ++rowsRead > 0;
  }

  private History.ChangeVisitor count(History.ChangeVisitor visitor) {
    return change -> ++rowsRead > 0 && visitor.offer(change);
  }

  private Optional<Key> lastBefore(long createRevision) {
    try (StateStore.Snapshot snapshot = counted()) {
      return index.lastBefore(snapshot, createRevision);
    }
  }

  private long[] queueUp() {
    long[] created = new long[WAITERS];
    for (int i = 0; i < WAITERS; i++) {
      index.enter();
      created[i] = write(put("lock/" + i));
      assertThat(lastBefore(created[i])).isEqualTo(Optional.ofNullable(i == 0 ? null : key(i - 1)));
    }
    return created;
  }

  @Test
  void waiterReadsFewRowsHoweverManyWait() {
    long[] created = queueUp();
    for (int i = 1; i < WAITERS; i++) {
      index.leave();
      write(delete("lock/" + (i - 1)));
      assertThat(lastBefore(created[i])).isEmpty();
    }
    assertThat(rowsRead).isBetween((long) WAITERS, 5L * WAITERS);
  }

  @Test
  void observersShareOneScanOfAPastRevision() {
    queueUp();
    long observed = write(delete("lock/0"));
    write(put("other"));
    rowsRead = 0;
    for (int observer = 0; observer < 100; observer++) {
      try (StateStore.Snapshot snapshot = counted()) {
        assertThat(index.first(snapshot, observed).map(Fact::key)).contains(key(1));
      }
    }
    assertThat(rowsRead).isLessThanOrEqualTo(WAITERS + 100);
  }

  @Test
  void memoryIsFreedWhenItsCallsLeave() {
    long[] created = queueUp();
    for (int i = 1; i < WAITERS; i++) {
      index.leave();
    }
    assertThat(index.sizeBytes()).isLessThanOrEqualTo(CandidateIndex.BYTES_PER_CALL);
    assertThat(lastBefore(created[WAITERS - 1])).contains(key(WAITERS - 2));
    assertThat(index.sizeBytes()).isLessThanOrEqualTo(CandidateIndex.BYTES_PER_CALL);
  }

  /** Keys are created again, several at once, and readers use their snapshots in any order. */
  @Test
  void agreesWithScan() {
    Random random = new Random(1);
    Deque<StateStore.Snapshot> snapshots = new ArrayDeque<>();
    int calls = 0;
    for (int step = 0; step < 5_000; step++) {
      int waiter = random.nextInt(20);
      switch (random.nextInt(8)) {
        case 0, 1 -> write(put("lock/" + waiter));
        case 2 -> write(put("lock/" + waiter), put("lock/" + (waiter + 1)));
        case 3, 4, 5 -> write(delete("lock/" + waiter));
        case 6 -> write(put("other"));
        default -> {
          if (calls < 1 + random.nextInt(5)) {
            index.enter();
            calls++;
          } else {
            index.leave();
            calls--;
          }
        }
      }
      if (random.nextInt(step % 1_000 < 500 ? 2 : 30) == 0) {
        snapshots.add(store.snapshot());
        assertAgrees(random.nextInt(4) == 0 ? snapshots.getFirst() : snapshots.getLast(), random);
        if (snapshots.size() > 3) {
          snapshots.remove().close();
        }
      }
    }
    snapshots.forEach(StateStore.Snapshot::close);
  }

  private void assertAgrees(StateStore.Snapshot snapshot, Random random) {
    long revision =
        Math.max(1, snapshot.meta().revision() - (random.nextBoolean() ? 0 : random.nextInt(30)));
    if (random.nextBoolean()) {
      assertThat(created(snapshot, index.lastBefore(snapshot, revision)))
          .isEqualTo(
              created(snapshot, candidates.lastBefore(Candidates.latest(snapshot), revision)));
    } else {
      assertThat(index.first(snapshot, revision).map(Fact::key))
          .isEqualTo(
              candidates.first(snapshot.etcdBefore(Position.behind(revision)).orElseThrow()));
    }
  }

  private static Optional<Long> created(StateStore.Snapshot snapshot, Optional<Key> key) {
    return key.map(it -> snapshot.fact(it).orElseThrow().createRevision());
  }
}
