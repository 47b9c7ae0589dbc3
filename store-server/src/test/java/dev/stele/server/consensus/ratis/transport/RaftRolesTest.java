// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import dev.stele.server.common.NodeTls;
import dev.stele.server.port.Network;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Ticker;
import dev.stele.server.testing.FreePorts;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.RaftConfigKeys;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.util.ProtoUtils;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A learner of Ratis, which this test promotes as its leader. */
@Tag("integration")
final class RaftRolesTest {
  private static final Duration MAX_WAIT = Duration.ofSeconds(20);
  private static final RaftGroupId GROUP = RaftGroupId.randomId();
  private static final RaftPeerId LEARNER = RaftPeerId.valueOf("n1");
  private static final RaftPeerId LEADER = RaftPeerId.valueOf("n2");

  @TempDir Path directory;

  /** Ratis alone would hang here: the promotion holds the lock that this thread waits for. */
  @Test
  void learnerIsPromotedWhileElectionThreadAwaitsLock() throws IOException {
    try (RaftServer server = learner()) {
      server.start();
      RaftServer.Division division = server.getDivision(GROUP);
      RaftRoles roles = new RaftRoles(server);
      assertThat(division.getInfo().isListener()).isTrue();

      AppendEntriesReplyProto reply =
          assertTimeoutPreemptively(
              MAX_WAIT,
              () -> {
                synchronized (division) {
                  await().atMost(MAX_WAIT).until(RaftRolesTest::isWaitingForTheLock);
                  return roles.append(division, promotion()).get(10, TimeUnit.SECONDS);
                }
              });

      assertThat(reply.getResult()).isEqualTo(AppendResult.SUCCESS);
      assertThat(division.getInfo().isFollower()).isTrue();
    }
  }

  private static boolean isWaitingForTheLock() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().startsWith(LEARNER + "@"))
        .filter(thread -> thread.getName().endsWith("-FollowerState"))
        .anyMatch(thread -> thread.getState() == Thread.State.BLOCKED);
  }

  private static AppendEntriesRequestProto promotion() {
    List<RaftPeer> voters = List.of(peer(LEARNER, 1), peer(LEADER, 2));
    return AppendEntriesRequestProto.newBuilder()
        .setServerRequest(
            RaftRpcRequestProto.newBuilder()
                .setRequestorId(LEADER.toByteString())
                .setReplyId(LEARNER.toByteString())
                .setRaftGroupId(ProtoUtils.toRaftGroupIdProtoBuilder(GROUP)))
        .setLeaderTerm(1)
        .setLeaderCommit(-1)
        .addEntries(
            LogEntryProto.newBuilder()
                .setTerm(1)
                .setIndex(0)
                .setConfigurationEntry(
                    RaftConfigurationProto.newBuilder()
                        .addAllPeers(ProtoUtils.toRaftPeerProtos(voters))))
        .build();
  }

  private static RaftPeer peer(RaftPeerId id, int port) {
    return RaftPeer.newBuilder().setId(id).setAddress("127.0.0.1:" + port).build();
  }

  private RaftServer learner() throws IOException {
    String address = "127.0.0.1:" + FreePorts.find();
    RaftProperties properties = new RaftProperties();
    RaftServerConfigKeys.setStorageDir(properties, List.of(directory.toFile()));
    RaftConfigKeys.Rpc.setType(properties, new TransportType());
    Parameters parameters = new Parameters();
    TransportType.set(
        parameters,
        new TransportSettings(
            new PeerIdentity(LEARNER.toString(), "a secret of this test"),
            NodeTls.OFF,
            from -> {},
            node -> false,
            GROUP.getUuid().toString(),
            address,
            Network.REAL,
            term -> {},
            (term, index, atNanos) -> {},
            new TransportSettings.HistoryCheck() {},
            null,
            Ticker.SYSTEM,
            Duration.ofMillis(150),
            Duration.ofMillis(300),
            peer -> new NodeAddress("", "", peer.getAddress())));
    RaftPeer self =
        RaftPeer.newBuilder()
            .setId(LEARNER)
            .setAddress(address)
            .setStartupRole(RaftPeerRole.LISTENER)
            .build();
    return RaftServer.newBuilder()
        .setServerId(LEARNER)
        .setGroup(RaftGroup.valueOf(GROUP, self))
        .setStateMachine(new BaseStateMachine())
        .setOption(RaftStorage.StartupOption.RECOVER)
        .setProperties(properties)
        .setParameters(parameters)
        .build();
  }
}
