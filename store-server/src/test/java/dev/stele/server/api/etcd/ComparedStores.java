// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.Message;
import dev.stele.proto.etcd.Event;
import dev.stele.proto.etcd.HashKVRequest;
import dev.stele.proto.etcd.LeaseLeasesRequest;
import dev.stele.proto.etcd.RangeRequest;
import dev.stele.proto.etcd.ResponseHeader;
import dev.stele.proto.v1.HashRequest;
import dev.stele.proto.v1.HashResponse;
import dev.stele.server.api.etcd.DifferentialRun.UnknownOutcome;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.awaitility.core.ConditionFactory;

/** Continues a {@link DifferentialRun} across elections, and compares all that each node holds. */
final class ComparedStores implements AutoCloseable {
  private static final RangeRequest ALL_KEYS =
      EtcdStubs.get("\0").setRangeEnd(RandomRequests.TO_THE_END).build();

  private static final RangeRequest COUNT = ALL_KEYS.toBuilder().setCountOnly(true).build();

  final DifferentialRun run;
  final RandomRequests random;

  /** One per node, from the first write to the last. */
  final List<RecordedWatch> watches;

  private final RecordedWatch etcdWatch;
  private final MixedCluster cluster;
  private int node;
  private long term;

  ComparedStores(EtcdStubs etcd, MixedCluster cluster, long seed) {
    this.cluster = cluster;
    run = new DifferentialRun(etcd, cluster.clients, seed);
    random = RandomRequests.onLargeStore(seed, run.revisions::current);
    etcdWatch = new RecordedWatch(etcd, 2);
    watches = cluster.clients.stream().map(client -> new RecordedWatch(client, 2)).toList();
  }

  /** etcd's current revision. All revisions that this class takes are etcd's. */
  long revision() {
    return run.revisions.current();
  }

  ConditionFactory eventually(String what) {
    return await(what)
        .atMost(Duration.ofMinutes(2))
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(100))
        .failFast(cluster::assertNoneCrashed)
        .ignoreExceptionsInstanceOf(StatusRuntimeException.class);
  }

  /** Waits until the node serves a linearizable read, and directs the next requests to it. */
  private ResponseHeader connect(int next) {
    EtcdStubs client = cluster.clients.get(next);
    ResponseHeader header =
        eventually("n" + next + " serves")
            .until(
                () -> {
                  client.channel.resetConnectBackoff();
                  return client.kv().range(COUNT).getHeader();
                },
                Objects::nonNull);
    node = next;
    term = header.getRaftTerm();
    run.use(next);
    return header;
  }

  void use(int next) throws Exception {
    connect(next);
    send(COUNT);
  }

  void send(Message request) throws Exception {
    try {
      run.send(request);
    } catch (UnknownOutcome e) {
      resolve(e);
    }
  }

  /** Only an election excuses an unknown outcome. A busy machine can cause one at any time. */
  void resolve(UnknownOutcome failure) {
    long before = term;
    List<Integer> running = cluster.running();
    long revision = connect(running.contains(node) ? node : running.get(0)).getRevision();
    if (term == before) {
      throw failure;
    }
    boolean applied = run.resolve(failure.request, revision);
    System.out.println("An interrupted request was " + (applied ? "applied" : "not applied"));
  }

  /** Sends that many random requests to each running node. */
  void sendRandom(int requests) throws Exception {
    for (int next : cluster.running()) {
      use(next);
      for (int i = 0; i < requests; i++) {
        send(random.next());
      }
    }
  }

  /** Compares each node's keys, now and at a past revision, and its leases, watch and hashes. */
  void compareNodes(long past) throws Exception {
    for (int next : MixedCluster.NODES) {
      use(next);
      send(ALL_KEYS);
      send(ALL_KEYS.toBuilder().setRevision(past).build());
      send(LeaseLeasesRequest.getDefaultInstance());
      compareEvents(watches.get(next), 2);
    }
    HashKVRequest hash =
        HashKVRequest.newBuilder().setRevision(run.revisions.inStele(revision())).build();
    assertThat(
            cluster.clients.stream().map(it -> it.maintenance().hashKV(hash).getHash()).distinct())
        .as("HashKV of the nodes")
        .hasSize(1);
    eventually("equal state hashes")
        .until(
            () -> cluster.admin().hash(HashRequest.getDefaultInstance()), HashResponse::getEqual);
  }

  /** Compares a new watch at each node with the events that etcd sent at the time. */
  void compareHistory(long from) throws Exception {
    for (int next : MixedCluster.NODES) {
      use(next);
      try (RecordedWatch watch =
          new RecordedWatch(cluster.clients.get(next), run.revisions.inStele(from))) {
        compareEvents(watch, from);
      }
    }
  }

  List<Event> etcdEvents(long from) {
    return etcdWatch.through(revision()).stream()
        .filter(event -> event.getKv().getModRevision() >= from)
        .toList();
  }

  private void compareEvents(RecordedWatch watch, long from) {
    List<Event> expected = etcdEvents(from);
    List<Event> actual = watch.through(run.revisions.inStele(revision()));
    for (int i = 0; i < Math.min(expected.size(), actual.size()); i++) {
      assertThat(run.revisions.responseAsEtcd(actual.get(i)))
          .as("event %d of the watch from revision %d at n%d", i, from, node)
          .isEqualTo(expected.get(i));
    }
    assertThat(actual.size()).as("events at n%d", node).isEqualTo(expected.size());
  }

  @Override
  public void close() {
    etcdWatch.close();
    watches.forEach(RecordedWatch::close);
  }
}
