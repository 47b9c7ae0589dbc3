// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import static dev.stele.server.api.etcd.MixedCluster.NODES;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Lists;
import com.google.protobuf.ByteString;
import dev.stele.proto.etcd.CompactionRequest;
import dev.stele.proto.etcd.DeleteRangeRequest;
import dev.stele.proto.etcd.Event;
import dev.stele.proto.etcd.LeaseGrantRequest;
import dev.stele.proto.etcd.RangeRequest;
import dev.stele.proto.etcd.TxnRequest;
import dev.stele.proto.v1.CallBatch;
import dev.stele.proto.v1.ConfigDocument;
import dev.stele.proto.v1.NodeStatus;
import dev.stele.proto.v1.PipelineAnswer;
import dev.stele.proto.v1.PipelineGrpc;
import dev.stele.proto.v1.PutRequest;
import dev.stele.proto.v1.StatusRequest;
import dev.stele.proto.v1.StatusResponse;
import dev.stele.server.api.etcd.DifferentialRun.UnknownOutcome;
import dev.stele.server.api.etcd.MixedCluster.Build;
import dev.stele.server.common.DurableFiles;
import dev.stele.server.core.model.HistoryDistance;
import dev.stele.server.core.model.Limits;
import dev.stele.server.testing.FreePorts;
import dev.stele.testsupport.EtcdProcess;
import dev.stele.testsupport.Seeds;
import io.grpc.Metadata;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/**
 * Stele responds like an undisturbed etcd while its data ages and its nodes crash, catch up and are
 * upgraded. Each step asserts that its situation occurred. {@code -Detcd.seed} repeats the requests
 * of a run, but not the moments of its kills.
 */
@Tag("integration")
final class EtcdDifferentialFaultsTest {
  /** Of 1 MiB each: more than a node caches, keeps in its log, or copies into history at once. */
  private static final int LARGE_VALUES = 10;

  private static final RangeRequest LARGE = EtcdStubs.list("large/").build();

  @TempDir(cleanup = CleanupMode.ON_SUCCESS)
  private Path directory;

  private final Deque<AutoCloseable> resources = new ArrayDeque<>();
  private EtcdStubs etcd;
  private MixedCluster cluster;
  private ComparedStores stores;
  private Random random;
  private int requestsPerNode;

  /** A revision of etcd that has not been compacted. After aging, it has only aged values. */
  private long past;

  @Test
  void agedDataSurvivesKillsAndCatchUp() throws Exception {
    start(Build.IN_THIS_JVM, Long.getLong("etcd.seed", 1), 15);
    catchUpBySnapshot(
        (leader() + 1) % 3,
        () -> {
          age();
          replaceAgedValues();
        });
    compact(past);
    killLeaderAndCatchUpByLog(0);
    finish();
  }

  @Test
  @Tag("long")
  void processesSurviveEveryFault() throws Exception {
    start(Build.PROCESS, Seeds.of("etcd.seed"), 50);
    age();
    replaceAgedValues();
    compare();
    killAll();
    catchUpBySnapshot(random.nextInt(3), this::putLargeValues);
    killLeaderAndCatchUpByLog(0);
    // The large keys get a second generation of retained rows.
    age();
    replaceAgedValues();
    compare();
    stores.compareHistory(2);
    compact(past);
    killLeaderAndCatchUpByLog(1);
    loseDisk(random.nextInt(3));
    expireLease();
    stores.compareHistory(past);
    finish();
  }

  @Test
  @Tag("long")
  void agedDataOfTheLatestReleaseSurvivesAnUpgrade() throws Exception {
    start(Build.LATEST_RELEASE, Seeds.of("etcd.seed"), 50);
    String released = status().getNodes(0).getVersion();
    age();
    cluster.terminate(0);
    cluster.start(0, Build.PROCESS);
    assertNodesWithVersion(released, 2);
    replaceAgedValues();
    compare();
    // Each version leads the other, and sends it a snapshot.
    catchUpBySnapshot(0, this::putLargeValues);
    cluster.kill(1);
    cluster.start(1, Build.PROCESS);
    assertNodesWithVersion(released, 1);
    catchUpBySnapshot(2, this::putLargeValues);
    switchBuild(0, Build.LATEST_RELEASE);
    assertNodesWithVersion(released, 2);
    switchBuild(0, Build.PROCESS);
    switchBuild(2, Build.PROCESS);
    assertNodesWithVersion(released, 0);
    awaitHighestLevel();
    compact(past);
    killAll();
    stores.compareHistory(past);
    finish();
  }

  private void start(Build build, long seed, int requests) throws Exception {
    System.out.println("Seed " + seed + ", with data and logs in " + directory);
    random = new Random(seed);
    requestsPerNode = requests;
    etcd =
        own(new EtcdStubs(own(EtcdProcess.start(directory, FreePorts.find(2), "http")).endpoint()));
    cluster = own(new MixedCluster(directory));
    for (int node : NODES) {
      cluster.start(node, build);
    }
    stores = own(new ComparedStores(etcd, cluster, seed));
    stores.sendRandom(requests);
  }

  private <T extends AutoCloseable> T own(T resource) {
    resources.push(resource);
    return resource;
  }

  @AfterEach
  void close() throws Exception {
    for (AutoCloseable resource : resources) {
      resource.close();
    }
  }

  private void compare() throws Exception {
    stores.sendRandom(requestsPerNode);
    stores.compareNodes(past);
  }

  private void restartAndCompare(int node) throws Exception {
    RecordedWatch watch = stores.watches.get(node);
    int streams = watch.streams();
    cluster.restart();
    compare();
    assertThat(watch.streams()).as("the watch at n%d has resumed", node).isGreaterThan(streams);
  }

  private void finish() throws Exception {
    compact(stores.revision());
    compare();
  }

  /** Waits until the running nodes are healthy, and one of them leads. */
  private StatusResponse status() {
    return stores
        .eventually("healthy nodes")
        .until(
            () -> cluster.admin().status(StatusRequest.getDefaultInstance()),
            status ->
                cluster.running().stream()
                        .anyMatch(it -> status.getHeader().getLeader().equals("n" + it))
                    && status.getNodesList().stream().filter(NodeStatus::getHealthy).count()
                        == cluster.running().size());
  }

  private int leader() {
    return Integer.parseInt(status().getHeader().getLeader().substring(1));
  }

  private long inStele(long revision) {
    return stores.run.revisions.inStele(revision);
  }

  private void putLargeValues() throws Exception {
    for (int i = 0; i < LARGE_VALUES; i++) {
      stores.send(EtcdStubs.put("large/" + i, "").setValue(stores.random.bytes(1 << 20)).build());
    }
  }

  private void putAll(List<ByteString> keys, long lease) throws Exception {
    TxnRequest.Builder txn = TxnRequest.newBuilder();
    for (ByteString key : keys) {
      txn.addSuccessBuilder()
          .getRequestPutBuilder()
          .setKey(key)
          .setValue(stores.random.bytesUpTo(12))
          .setLease(lease);
    }
    stores.send(txn.build());
  }

  /** Writes every key, and then advances the revision by more than {@link HistoryDistance}. */
  private void age() throws Exception {
    for (List<ByteString> keys : Lists.partition(RandomRequests.MANY_KEYS, 100)) {
      putAll(keys, 0);
    }
    putLargeValues();
    int leader = leader();
    double written = cluster.metric(leader, "stele_raft_applied");
    advanceRevision(leader, inStele(stores.revision()) + HistoryDistance.REVISIONS);
    stores
        .eventually("the values are in RocksDB's files")
        .until(() ->
            status().getNodesList().stream()
                .filter(NodeStatus::getHealthy)
                .allMatch(it -> it.getDurable() >= written));
    for (int node : cluster.running()) {
      stores.use(node);
      double rows = cluster.metric(node, "stele_store_rows_read_total");
      stores.send(LARGE);
      assertThat(cluster.metric(node, "stele_store_rows_read_total") - rows)
          .as("rows that n%d read from RocksDB", node)
          .isGreaterThanOrEqualTo(LARGE_VALUES);
    }
    stores.send(EtcdStubs.put("aged", "").build());
    past = stores.revision();
  }

  /** Uses native puts, which are cheap in batches, and which etcd's clients do not see. */
  private void advanceRevision(int node, long target) {
    CallBatch.Builder batch = CallBatch.newBuilder();
    ByteString body =
        ConfigDocument.newBuilder().setContentType("text/plain").build().toByteString();
    PutRequest put =
        PutRequest.newBuilder().setKey(EtcdStubs.text("config/age")).setBody(body).build();
    for (int id = 1; id <= 1_000; id++) {
      batch.addCallsBuilder().setId(id).setPut(put);
    }
    long revision = 0;
    while (revision <= target) {
      revision =
          stores
              .eventually("a put succeeds")
              .until(() -> lastRevision(node, batch.build()), it -> it > 0);
    }
  }

  private long lastRevision(int node, CallBatch batch) throws InterruptedException {
    try (var call =
        new OpenCall<>(cluster.api(node), PipelineGrpc.getExchangeMethod(), new Metadata())) {
      call.send(batch);
      List<PipelineAnswer> answers = new ArrayList<>();
      while (answers.size() < batch.getCallsCount()) {
        answers.addAll(call.next().getAnswersList());
      }
      return answers.stream().mapToLong(it -> it.getPut().getRevision()).max().orElseThrow();
    }
  }

  /** The wide delete leaves retained rows, and the other writes leave copies in history. */
  private void replaceAgedValues() throws Exception {
    stores.send(
        DeleteRangeRequest.newBuilder()
            .setKey(LARGE.getKey())
            .setRangeEnd(EtcdStubs.text("p"))
            .setPrevKv(true)
            .build());
    assertThat(agedChanges().filter(it -> it.getKv().getKey().startsWith(LARGE.getKey())))
        .hasSize(LARGE_VALUES);
    putAll(RandomRequests.MANY_KEYS.subList(0, 20), 0);
    stores.sendRandom(requestsPerNode);
    assertThat(agedChanges().map(Event::getType)).contains(Event.EventType.PUT);
  }

  private Stream<Event> agedChanges() {
    return stores.etcdEvents(past).stream()
        .filter(Event::hasPrevKv)
        .filter(it ->
            inStele(it.getKv().getModRevision()) - inStele(it.getPrevKv().getModRevision())
                > HistoryDistance.REVISIONS);
  }

  private interface Step {
    void run() throws Exception;
  }

  private void catchUpBySnapshot(int node, Step whileDown) throws Exception {
    String database = cluster.database(node);
    cluster.kill(node);
    stores.use(leader());
    stores.send(EtcdStubs.put("missed", "").build());
    double missed = cluster.metric(leader(), "stele_raft_applied");
    whileDown.run();
    for (int peer : cluster.running()) {
      stores
          .eventually("n" + peer + " purges its log")
          .ignoreException(UncheckedIOException.class)
          .until(() -> cluster.firstLogIndex(peer) > missed);
    }
    restartAndCompare(node);
    assertThat(cluster.database(node)).as("a snapshot was installed").isNotEqualTo(database);
  }

  /**
   * @param offset of the node that receives the writes, from the leader
   */
  private void killLeaderAndCatchUpByLog(int offset) throws Exception {
    int leader = leader();
    String database = cluster.database(leader);
    stores.use((leader + offset) % 3);
    boolean interrupted = killDuringWrites(List.of(leader));
    assertThat(interrupted || offset > 0).as("the kill interrupted the writes").isTrue();
    long revision = stores.revision();
    stores.sendRandom(20);
    assertThat(stores.revision()).as("the node has missed writes").isGreaterThan(revision);
    restartAndCompare(leader);
    assertThat(cluster.database(leader)).as("no snapshot was installed").isEqualTo(database);
  }

  private void killAll() throws Exception {
    stores.use(random.nextInt(3));
    assertThat(killDuringWrites(NODES)).as("the kill interrupted the writes").isTrue();
    compare();
  }

  /** Restarts the nodes only if none is left. Returns whether a write failed. */
  private boolean killDuringWrites(List<Integer> victims) throws Exception {
    // Timing decides how many writes this takes, so they must not come from the main sequence.
    RandomRequests writes = RandomRequests.onLargeStore(random.nextLong(), stores::revision);
    CompletableFuture<Void> killed =
        CompletableFuture.runAsync(
            () -> victims.parallelStream().forEach(cluster::kill),
            CompletableFuture.delayedExecutor(random.nextInt(20, 100), TimeUnit.MILLISECONDS));
    try {
      while (!killed.isDone()) {
        stores.run.send(writes.nextWrite());
      }
      stores.run.send(writes.nextWrite());
      return false;
    } catch (UnknownOutcome e) {
      killed.join();
      if (cluster.running().isEmpty()) {
        cluster.restart();
      }
      stores.resolve(e);
      return true;
    } finally {
      killed.join();
    }
  }

  private void loseDisk(int node) throws Exception {
    cluster.kill(node);
    DurableFiles.REAL.delete(cluster.data(node));
    stores.sendRandom(requestsPerNode);
    cluster.restart();
    stores
        .eventually("n" + node + " votes again")
        .until(() ->
            status().getNodesList().stream()
                .noneMatch(it -> it.getRole() == NodeStatus.Role.LEARNER));
    compare();
  }

  private void expireLease() throws Exception {
    List<ByteString> keys = RandomRequests.MANY_KEYS.subList(50, 100);
    stores.send(LeaseGrantRequest.newBuilder().setID(77).setTTL(10).build());
    putAll(keys, 77);
    long expiry = stores.revision() + 1;
    RangeRequest get = RangeRequest.newBuilder().setKey(keys.get(0)).build();
    for (EtcdStubs server : List.of(etcd, cluster.clients.get(0))) {
      stores.eventually("the lease expires").until(() -> server.kv().range(get).getCount() == 0);
    }
    stores.send(get);
    assertThat(stores.etcdEvents(expiry)).hasSameSizeAs(keys);
    compare();
  }

  private void compact(long revision) throws Exception {
    stores.send(CompactionRequest.newBuilder().setRevision(revision).build());
    past = revision;
    for (int node : cluster.running()) {
      stores
          .eventually("n" + node + " frees its history")
          .pollInterval(Duration.ofMillis(500))
          .until(() -> cluster.metric(node, "stele_reclaimed") >= inStele(revision) - 1);
    }
  }

  private void switchBuild(int node, Build build) throws Exception {
    cluster.terminate(node);
    stores.sendRandom(20);
    cluster.start(node, build);
    compare();
  }

  private void assertNodesWithVersion(String version, int count) {
    assertThat(status().getNodesList())
        .filteredOn(it -> it.getVersion().equals(version))
        .hasSize(count);
  }

  private void awaitHighestLevel() throws Exception {
    stores
        .eventually("the highest feature level")
        .until(() -> status().getFeatureLevel() == Limits.FEATURE_LEVEL_MAX);
    compare();
  }
}
