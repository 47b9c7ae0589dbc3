// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.consensus.ratis.RaftDirectory;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Membership;
import dev.stele.server.port.Ticker;
import dev.stele.server.testing.LocalCluster.LocalConfigs;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.util.CodeInjectionForTesting;
import org.apache.ratis.util.ProtoUtils;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * A majority has formed the cluster. A late founder responds before it has a log, but Ratis ignores
 * its vote.
 */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class LateFounderTest {
  private static final Duration MAX_WAIT = Duration.ofSeconds(30);
  private static final String APPENDS = "RaftServerImpl.appendEntries";

  /**
   * No log is purged, so the late founder cannot get its data from a snapshot. And its failing
   * appends must not make the leader step down, because no other could be elected.
   */
  private static final Map<String, String> SETTINGS =
      Map.of(
          "cluster.founding",
          "majority",
          "storage.flush-interval",
          "1h",
          "raft.election-timeout-min",
          "1s",
          "raft.election-timeout-max",
          "5s");

  /** By Raft group whose n2 gets no entries: whether an entry has been withheld. */
  private static final Map<String, AtomicBoolean> withheld = new ConcurrentHashMap<>();

  private static final AtomicInteger clusters = new AtomicInteger();

  private final String clusterName = "late-" + clusters.incrementAndGet();
  private final String group = RaftDirectory.groupId(clusterName);
  private final List<StoreServer> nodes = new ArrayList<>();

  /** All nodes of the JVM share this hook. Heartbeats still pass. */
  @BeforeAll
  static void interceptAppends() {
    CodeInjectionForTesting.put(
        APPENDS,
        (local, remote, args) -> {
          for (Object arg : args) {
            if (local.toString().equals("n2")
                && arg instanceof AppendEntriesRequestProto append
                && append.getEntriesCount() > 0) {
              failIfWithheld(append);
            }
          }
          return false;
        });
  }

  private static void failIfWithheld(AppendEntriesRequestProto append) {
    RaftGroupId id = ProtoUtils.toRaftGroupId(append.getServerRequest().getRaftGroupId());
    AtomicBoolean any = withheld.get(id.getUuid().toString());
    if (any != null) {
      any.set(true);
      throw new IllegalStateException("the test withholds entries from n2");
    }
  }

  @AfterAll
  static void stopIntercepting() {
    CodeInjectionForTesting.remove(APPENDS);
  }

  @AfterEach
  void stop() {
    withheld.remove(group);
    nodes.forEach(StoreServer::kill);
  }

  @Test
  void aRemovalWaitsUntilTheLateFounderHasData(@TempDir Path directory) {
    String follower = startWithEmptyFounder(directory).nodeId();

    Membership.Outcome early =
        await()
            .atMost(MAX_WAIT)
            .until(() -> remove(follower), outcome -> !precedesContact(outcome));
    assertThat(early)
        .isInstanceOfSatisfying(
            Membership.Refused.class,
            refused -> assertThat(refused.message()).contains("Wait for n2 to catch up"));

    withheld.remove(group);

    await().atMost(MAX_WAIT).until(() -> remove(follower) instanceof Membership.Done);
  }

  @Test
  void aRepairWithoutAQuorumIsRefusedAndBlocksNoOtherChange(@TempDir Path directory) {
    String follower = startWithEmptyFounder(directory).nodeId();
    Membership.Repair repair = new Membership.Repair(follower, "second");

    // The leader gives its own repairs an hour.
    long deadlineNanos = Ticker.SYSTEM.nanos() + Duration.ofHours(1).toNanos();
    await()
        .atMost(MAX_WAIT.multipliedBy(2))
        .until(
            () -> nodes.get(awaitLeader()).membership().change(repair, deadlineNanos).get(),
            LateFounderTest::awaitsData);

    await().atMost(MAX_WAIT).until(() -> remove("n2") instanceof Membership.Done);
  }

  @Test
  void aWipedVoterNamesTheLateFounderAndRejoinsAfterIt(@TempDir Path directory) throws Exception {
    StoreServer follower = startWithEmptyFounder(directory);
    await().atMost(MAX_WAIT).until(() -> awaitsData(remove(follower.nodeId())));

    follower.kill();
    Files.move(follower.config().node().dataDir(), directory.resolve("lost"));
    StoreServer wiped = start(follower.config());

    await()
        .atMost(MAX_WAIT)
        .until(
            () -> wiped.whyNotReady().orElse(""), why -> why.contains("Wait for n2 to catch up"));
    assertThat(remove("unknown"))
        .as("no attempt to repair is in progress")
        .isInstanceOfSatisfying(
            Membership.Refused.class,
            refused -> assertThat(refused.reason()).isEqualTo(Reason.NOT_FOUND));

    withheld.remove(group);

    assertThat(wiped.awaitReady(MAX_WAIT.multipliedBy(2))).as("%s", wiped.whyNotReady()).isTrue();
  }

  /** Starts three founders, of which n2 gets no entries. Returns the follower that has data. */
  private StoreServer startWithEmptyFounder(Path directory) {
    Map<String, String> settings = new HashMap<>(SETTINGS);
    settings.put("cluster.name", clusterName);
    List<StoreConfig> configs = LocalConfigs.cluster(directory, 3, settings);
    start(configs.get(0));
    start(configs.get(1));
    StoreServer follower = nodes.get(1 - awaitLeader());
    withheld.put(group, new AtomicBoolean());
    start(configs.get(2));
    await().atMost(MAX_WAIT).untilTrue(withheld.get(group));
    return follower;
  }

  private StoreServer start(StoreConfig config) {
    StoreServer node = StoreServer.start(config, StoreServer.Options.embedded());
    nodes.add(node);
    return node;
  }

  private int awaitLeader() {
    return await()
        .atMost(MAX_WAIT)
        .until(
            () ->
                IntStream.range(0, nodes.size())
                    .filter(node -> nodes.get(node).leadership().standing().ready())
                    .findAny(),
            OptionalInt::isPresent)
        .getAsInt();
  }

  /** The deadline has passed, so the leader takes one step and does not wait. */
  private Membership.Outcome remove(String id) {
    Membership leader = nodes.get(awaitLeader()).membership();
    return leader.change(new Membership.Remove(id), Ticker.SYSTEM.nanos()).join();
  }

  private static boolean awaitsData(Membership.Outcome outcome) {
    return outcome instanceof Membership.Refused refused
        && refused.message().contains("Wait for n2");
  }

  private static boolean precedesContact(Membership.Outcome outcome) {
    return outcome instanceof Membership.Refused refused
        && refused.message().contains("no response from n2");
  }
}
