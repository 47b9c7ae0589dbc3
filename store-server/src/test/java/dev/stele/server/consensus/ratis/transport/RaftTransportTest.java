// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.server.TestTls;
import dev.stele.server.common.NodeTls;
import dev.stele.server.common.NodeTls.Mode;
import dev.stele.server.consensus.ratis.transport.FrameCodec.FrameKind;
import dev.stele.server.consensus.ratis.transport.TransportSettings.SnapshotInstalls;
import dev.stele.server.consensus.ratis.transport.TransportThreads.HostPort;
import dev.stele.server.port.Network;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Ticker;
import dev.stele.server.testing.FreePorts;
import dev.stele.tls.TlsContext;
import dev.stele.tls.TlsFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.util.LifeCycle;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Connects two transports, and lets strangers connect to one of them. */
@Tag("integration")
final class RaftTransportTest {
  private static final String GROUP = UUID.randomUUID().toString();
  private static final Duration MAX_WAIT = Duration.ofSeconds(20);

  /** For nodes that are never behind. */
  static final SnapshotInstalls NO_INSTALLS =
      new SnapshotInstalls() {
        @Override
        public InstallSnapshotReplyProto installRequested(InstallSnapshotRequestProto request) {
          throw new AssertionError("nothing is purged");
        }

        @Override
        public void copying(String follower, long first, long progress) {}
      };

  /** Of other tests in this process. */
  private final Set<Thread> others = Thread.getAllStackTraces().keySet();

  private volatile long currentTerm = 1;

  private final AtomicInteger votes = new AtomicInteger();
  private final Queue<String> syncedVotes = new ConcurrentLinkedQueue<>();
  private final List<RaftTransport> open = new ArrayList<>();
  private final List<RawPeer> peers = new ArrayList<>();
  private String at1;
  private String at2;
  private volatile boolean durable = true;
  private volatile boolean mayStand = true;
  private volatile boolean candidate = true;
  private volatile boolean reverted;
  private final Set<String> avoidingRaft = ConcurrentHashMap.newKeySet();
  private volatile long savedTerm = Long.MAX_VALUE;
  private final Map<String, RaftServer> servers = new ConcurrentHashMap<>();
  private NodeTls tls = NodeTls.OFF;
  private Map<String, String> settled = Map.of();
  private final Set<String> denied = ConcurrentHashMap.newKeySet();
  private final Queue<CompletableFuture<AppendEntriesReplyProto>> appends =
      new ConcurrentLinkedQueue<>();
  private volatile long flushed;

  /** A handshake and a request may each take twice as long. */
  private Duration electionTimeoutMax = Duration.ofSeconds(5);

  @BeforeEach
  void findPorts() throws IOException {
    at1 = free();
    at2 = free();
  }

  @AfterEach
  void closeAll() throws IOException {
    for (RawPeer peer : peers) {
      peer.close();
    }
    open.forEach(RaftTransport::close);
  }

  @Test
  void nodeSendsRequestToPeer() throws Exception {
    RaftTransport n1 = started("n1", "secret", at1);
    started("n2", "secret", at2);

    assertThat(n1.requestVote(vote("n1", "n2", 7)).getTerm()).isEqualTo(7);
    assertThat(n1.requestVote(vote("n1", "n2", 8)).getTerm()).isEqualTo(8);
  }

  @Test
  void revertedNodeConfirmsNoTermButReportsItsClock() throws Exception {
    RaftTransport n1 = started("n1", "secret", at1);
    started("n2", "secret", at2);
    n1.requestVote(vote("n1", "n2", 7));
    assertThat(n1.askTerm("n2").join().getTerm()).isEqualTo(1);

    reverted = true;

    assertThat(n1.askTerm("n2").join().getTerm()).isZero();
    assertThat(n1.askTerm("n2").join().getIndex()).isPositive();
  }

  @Test
  void questionOfACloneLeavesTheRaftConnectionOfItsOriginalOpen() throws Exception {
    answersWithQuestion(started("n1", "secret", at1));
    RawPeer original = node("n2");
    RaftTransport clone = started("n2", "secret", at2);

    assertThat(ask(clone, "n1", at1, MAX_WAIT))
        .isInstanceOfSatisfying(
            Inquiries.Answered.class, it -> assertThat(it.answer()).containsExactly(7));
    assertThat(original.askForVote(vote("n2", "n1", 7), RequestVoteReplyProto.parser()).getTerm())
        .isEqualTo(7);
  }

  @Test
  void nodesThatAvoidRaftStillAskAndAnswer() throws Exception {
    avoidingRaft.addAll(Set.of("n1", "n2"));
    answersWithQuestion(started("n1", "secret", at1));
    RaftTransport n2 = started("n2", "secret", at2);

    assertThat(ask(n2, "n1", at1, MAX_WAIT)).isInstanceOf(Inquiries.Answered.class);
    assertThatThrownBy(() -> node("n2")).isInstanceOf(IOException.class);
  }

  @Test
  void questionTellsASilentPeerFromAnUnreachableOne() throws Exception {
    RaftTransport n1 = started("n1", "secret", at1);
    assertThat(ask(n1, "n2", at2, MAX_WAIT)).isEqualTo(Inquiries.Unanswered.UNREACHABLE);

    RaftTransport n2 = started("n2", "secret", at2);
    assertThat(ask(n1, "n3", at2, MAX_WAIT)).isEqualTo(Inquiries.Unanswered.UNREACHABLE);
    n2.inquiries().answerWith((_, _) -> new CompletableFuture<>());
    await()
        .atMost(MAX_WAIT)
        .until(() -> ask(n1, "n2", at2, Duration.ofMillis(300)) == Inquiries.Unanswered.SILENT);
  }

  @Test
  void questionNeedsTheClusterSecret() throws Exception {
    answersWithQuestion(started("n1", "secret", at1));

    assertThat(ask(started("n2", "another", at2), "n1", at1, MAX_WAIT))
        .isEqualTo(Inquiries.Unanswered.UNREACHABLE);
  }

  @Test
  void peerOfTheLastReleaseIsSentNothingForAQuestion() throws Exception {
    RaftTransport n1 = started("n1", "secret", at1);
    try (ServerSocket listener = new ServerSocket()) {
      listener.bind(HostPort.of(at2).resolve());
      CompletableFuture<Inquiries.Outcome> outcome =
          n1.inquiries().ask("n2", at2, new byte[0], MAX_WAIT);
      try (RawPeer older = new RawPeer(listener.accept())) {
        older.write(FrameKind.CHALLENGE, 0, Handshake.challenge(Handshake.nonce()));

        assertThat(older.isEnded()).isTrue();
        assertThat(outcome.join()).isEqualTo(Inquiries.Unanswered.UNSUPPORTED);
      }
    }
  }

  @Test
  void connectionForQuestionsTakesNoLargeFrameAndNoRaftRequest() throws Exception {
    answersWithQuestion(started("n1", "secret", at1));
    try (RawPeer large = inquirer();
        RawPeer voting = inquirer()) {
      large.write(FrameKind.QUESTION, 0, new byte[Inquiries.MAX_BYTES - FrameCodec.HEADER_BYTES]);
      assertThat(large.read().kind()).isEqualTo(FrameKind.ANSWER);

      large.writeLength(Inquiries.MAX_BYTES + 1);
      voting.write(FrameKind.VOTE, 0, vote("n2", "n1", 7).toByteArray());

      assertThat(large.isEnded()).isTrue();
      assertThat(voting.isEnded()).isTrue();
    }
  }

  private RawPeer inquirer() throws IOException {
    RawPeer peer = RawPeer.open(at1);
    peer.greet(new PeerIdentity("n2", "secret"), GROUP, "n1", Handshake.Purpose.INQUIRY);
    return peer;
  }

  /** Ratis's election thread can read a term that an append or a vote is still saving. */
  @Test
  void termThatIsBeingSavedIsNotADiskFailure() throws Exception {
    RaftTransport n1 = started("n1", "secret", at1);
    started("n2", "secret", at2);
    FutureTask<RequestVoteReplyProto> request =
        new FutureTask<>(
            () -> n1.requestVote(vote("n1", "n2", 9).toBuilder().setPreVote(true).build()));
    Thread election = new Thread(request);
    savedTerm = 8;

    RaftServer.Division division =
        servers.get("n1").getDivision(RaftGroupId.valueOf(UUID.fromString(GROUP)));
    synchronized (division) {
      election.start();
      await().atMost(MAX_WAIT).until(() -> request.isDone() || isBlockedInTransport(election));
      candidate = false;
      savedTerm = 9;
    }

    assertThatThrownBy(() -> request.get(20, TimeUnit.SECONDS))
        .hasCauseInstanceOf(IOException.class)
        .hasMessageContaining("no longer a candidate");
    assertThat(votes).hasValue(0);
  }

  /** By then, another election thread may have replaced that vote in Ratis's file. */
  @Test
  void candidateSyncsItsOwnVoteBeforeItAsksForOthers() throws Exception {
    RaftTransport n1 = started("n1", "secret", at1);
    started("n2", "secret", at2);

    n1.requestVote(vote("n1", "n2", 8).toBuilder().setPreVote(true).build());
    assertThat(syncedVotes).isEmpty();
    n1.requestVote(vote("n1", "n2", 9));
    assertThat(syncedVotes).containsExactly("n1 voted for n1 in term 9");
  }

  private static boolean isBlockedInTransport(Thread thread) {
    StackTraceElement[] stack = thread.getStackTrace();
    return stack.length > 0
        && stack[0].getClassName().equals(RaftTransport.class.getName())
        && thread.getState() == Thread.State.BLOCKED;
  }

  @Test
  void preVoteInATermThatWasNeverSavedIsADiskFailure() throws Exception {
    RaftTransport n1 = started("n1", "secret", at1);
    savedTerm = 8;
    assertThatThrownBy(
            () -> n1.requestVote(vote("n1", "n2", 9).toBuilder().setPreVote(true).build()))
        .hasMessage("not durable");
  }

  @Test
  void restartedPeerIsReachedAgain() throws Exception {
    RaftTransport n1 = started("n1", "secret", at1);
    RaftTransport n2 = started("n2", "secret", at2);
    assertThat(n1.requestVote(vote("n1", "n2", 7)).getTerm()).isEqualTo(7);
    n2.close();
    assertThatThrownBy(() -> n1.requestVote(vote("n1", "n2", 8))).isInstanceOf(IOException.class);

    started("n2", "secret", at2);

    await()
        .atMost(MAX_WAIT)
        .ignoreExceptionsInstanceOf(IOException.class)
        .until(() -> n1.requestVote(vote("n1", "n2", 9)).getTerm() == 9);
  }

  @Test
  void termRequestUsesExistingConnection() throws Exception {
    RaftTransport n1 = started("n1", "secret", at1);
    started("n2", "secret", at2);
    assertThatThrownBy(() -> n1.askTerm("n2").get(20, TimeUnit.SECONDS))
        .hasCauseInstanceOf(IOException.class);

    n1.requestVote(vote("n1", "n2", 7));

    long askedMillis = System.currentTimeMillis();
    TermIndexProto answer = n1.askTerm("n2").get(20, TimeUnit.SECONDS);
    assertThat(answer.getTerm()).isEqualTo(1);
    assertThat(answer.getIndex())
        .as("its clock")
        .isBetween(askedMillis, System.currentTimeMillis());
  }

  @Test
  void latestLoggedAddressIsUsedUnlessConfigured() throws Exception {
    RaftTransport transport = started("n1", "secret", at1);
    transport.addRaftPeers(List.of(peer("n3", "127.0.0.1:1")));
    transport.addRaftPeers(List.of(peer("n3", at2)));
    assertThat(transport.address(RaftPeerId.valueOf("n3"))).isEqualTo(HostPort.of(at2));
    settled = Map.of("n3", at2);
    transport = started("n2", "secret", at2);
    transport.addRaftPeers(List.of(peer("n3", "127.0.0.1:1")));
    assertThat(transport.address(RaftPeerId.valueOf("n3"))).isEqualTo(HostPort.of(at2));
  }

  @Test
  void peerWithWrongSecretIsRejectedInBothDirections() throws Exception {
    RaftTransport n1 = started("n1", "secret", at1);
    started("n2", "other", at2);

    assertThatThrownBy(() -> n1.requestVote(vote("n1", "n2", 7))).isInstanceOf(IOException.class);
    assertThat(votes).hasValue(0);
  }

  @Test
  void responderMustAlsoProveSecret() throws Exception {
    RaftTransport n1 = started("n1", "secret", at1);
    HostPort address = HostPort.of(at2);
    try (ServerSocket pretender = new ServerSocket()) {
      pretender.bind(address.resolve());
      pretender.setSoTimeout((int) MAX_WAIT.toMillis());
      Thread asking =
          new Thread(() -> {
            try {
              n1.requestVote(vote("n1", "n2", 7));
            } catch (IOException e) {
              votes.addAndGet(100);
            }
          });
      asking.start();
      try (RawPeer caller = new RawPeer(pretender.accept())) {
        caller.write(FrameKind.CHALLENGE, 0, Handshake.challenge(Handshake.nonce()));
        assertThat(caller.read().kind()).isEqualTo(FrameKind.CLAIM);
        caller.write(FrameKind.WELCOME, 0, new byte[32]);
        assertThat(caller.isEnded()).isTrue();
      }
      asking.join(MAX_WAIT.toMillis());
      assertThat(votes).hasValue(100);
    }
  }

  @Test
  void clientWithWrongProtocolIsDisconnected() throws Exception {
    started("n1", "secret", at1);
    RawPeer stranger = stranger();
    stranger.writeLength(
        ByteString.copyFrom("PRI ", StandardCharsets.US_ASCII).asReadOnlyByteBuffer().getInt());
    assertThat(stranger.isEnded()).isTrue();
  }

  @Test
  void unauthenticatedRequestClosesConnection() throws Exception {
    started("n1", "secret", at1);
    RawPeer stranger = stranger();
    stranger.write(FrameKind.VOTE, 0, vote("n2", "n1", 7).toByteArray());
    assertThat(stranger.isEnded()).isTrue();
    assertThat(votes).hasValue(0);
  }

  @Test
  void silentUnauthenticatedConnectionTimesOut() throws Exception {
    electionTimeoutMax = Duration.ofSeconds(2);
    started("n1", "secret", at1);
    assertThat(stranger().isEnded()).isTrue();
  }

  @Test
  void peerMaySendOnlyPeerRequests() throws Exception {
    started("n1", "secret", at1);
    for (FrameKind kind : List.of(FrameKind.CLAIM, FrameKind.ANSWER, FrameKind.FAILURE)) {
      RawPeer node = node("n2");
      node.write(kind, 0, vote("n2", "n1", 7).toByteArray());
      assertThat(node.isEnded()).as("%s", kind).isTrue();
    }
    assertThat(votes).hasValue(0);
  }

  @Test
  void wrongSenderRecipientOrGroupClosesConnection() throws Exception {
    started("n1", "secret", at1);
    RequestVoteRequestProto right = vote("n2", "n1", 7);
    RaftGroupIdProto other =
        RaftGroupIdProto.newBuilder().setId(RaftGroupId.randomId().toByteString()).build();
    for (RequestVoteRequestProto wrong :
        List.of(
            vote("n3", "n1", 7),
            vote("n2", "n3", 7),
            right.toBuilder()
                .setServerRequest(right.getServerRequest().toBuilder().setRaftGroupId(other))
                .build())) {
      RawPeer node = node("n2");
      node.write(FrameKind.VOTE, 0, wrong.toByteArray());
      assertThat(node.isEnded()).isTrue();
    }
    assertThat(votes).hasValue(0);
    assertThat(node("n2").askForVote(right, RequestVoteReplyProto.parser()).getTerm()).isEqualTo(7);
  }

  @Test
  void malformedMessageClosesConnection() throws Exception {
    started("n1", "secret", at1);
    RawPeer node = node("n2");
    node.write(FrameKind.VOTE, 0, new byte[] {-1, -1, -1});
    assertThat(node.isEnded()).isTrue();
  }

  @Test
  void noMessageIsSentBeforeItsStateIsDurable() throws Exception {
    RaftTransport n1 = started("n1", "secret", at1);
    started("n2", "secret", at2);
    durable = false;
    assertThatThrownBy(() -> n1.requestVote(vote("n1", "n2", 7)))
        .isInstanceOf(IllegalStateException.class);
    assertThat(votes).hasValue(0);
    RawPeer node = node("n3");
    assertThatThrownBy(() -> node.askForVote(vote("n3", "n1", 7), RequestVoteReplyProto.parser()))
        .isInstanceOf(RawPeer.NotAnswered.class)
        .hasMessageContaining("not durable");
  }

  @Test
  void anAppendThatIsRepeatedIsAnsweredNoSoonerThanTheFirst() throws Exception {
    CompletableFuture<AppendEntriesReplyProto> first = new CompletableFuture<>();
    appends.add(first);
    appends.add(CompletableFuture.completedFuture(taken(5)));
    flushed = 5;
    started("n1", "secret", at1);
    RawPeer leader = node("n2");
    leader.append(append(5));
    leader.append(append(5));
    await().atMost(MAX_WAIT).until(appends::isEmpty);
    CompletableFuture<AppendEntriesReplyProto> answer =
        CompletableFuture.supplyAsync(() -> answer(leader));
    assertThatThrownBy(() -> answer.get(300, TimeUnit.MILLISECONDS))
        .isInstanceOf(TimeoutException.class);

    first.complete(taken(5));

    assertThat(answer.get(20, TimeUnit.SECONDS).getMatchIndex()).isEqualTo(5);
    assertThat(answer(leader).getMatchIndex()).isEqualTo(5);
  }

  @Test
  void unsyncedAppendIsNotAcknowledged() throws Exception {
    appends.add(CompletableFuture.completedFuture(taken(5)));
    flushed = 4;
    started("n1", "secret", at1);
    RawPeer leader = node("n2");
    leader.append(append(5));
    assertThatThrownBy(() -> answer(leader))
        .hasCauseInstanceOf(RawPeer.NotAnswered.class)
        .hasMessageContaining("not yet synced to disk");
  }

  @Test
  void anAppendIsNotAcknowledgedAfterAVoteInALaterTerm() throws Exception {
    CompletableFuture<AppendEntriesReplyProto> written = new CompletableFuture<>();
    appends.add(written);
    flushed = 5;
    started("n1", "secret", at1);
    RawPeer leader = node("n2");
    leader.append(append(5));
    await().atMost(MAX_WAIT).until(appends::isEmpty);

    currentTerm = 2;
    written.complete(taken(5));

    assertThatThrownBy(() -> answer(leader)).hasMessageContaining("later term");
  }

  /** Otherwise the leader could give it the longest log, and no follower could win an election. */
  @Test
  void followerThatMayNotCampaignAsksForEachCommit() throws Exception {
    appends.add(CompletableFuture.completedFuture(taken(5)));
    appends.add(CompletableFuture.completedFuture(taken(6)));
    flushed = 6;
    started("n1", "secret", at1);
    RawPeer leader = RawPeer.open(at1);
    peers.add(leader);
    leader.readsNotices = true;
    leader.greet(new PeerIdentity("n2", "secret"), GROUP, "n1");
    leader.append(append(5));
    assertThat(leader.read().kind()).isEqualTo(FrameKind.ANSWER);

    mayStand = false;
    leader.append(append(6));

    assertThat(leader.read().kind()).isEqualTo(FrameKind.WANT_COMMITS);
  }

  private static AppendEntriesReplyProto answer(RawPeer leader) {
    try {
      return leader.readAnswer(AppendEntriesReplyProto.parser());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void aTransportThatIsClosedLeavesNoThreads() throws Exception {
    RaftTransport n1 = started("n1", "secret", at1);
    started("n2", "secret", at2);
    n1.requestVote(vote("n1", "n2", 7));
    assertThat(threads()).isNotEmpty();

    open.forEach(RaftTransport::close);

    await().atMost(MAX_WAIT).untilAsserted(() -> assertThat(threads()).isEmpty());
  }

  @Test
  void nodesAgreeOnTls(@TempDir Path folder) throws Exception {
    TestTls authority = new TestTls(folder, "test");
    tls = authority.node("n1", Mode.REQUIRE);
    RaftTransport n1 = started("n1", "secret", at1);
    tls = authority.node("n2", Mode.ALLOW);
    RaftTransport n2 = started("n2", "secret", at2);
    assertThat(n1.requestVote(vote("n1", "n2", 7)).getTerm()).isEqualTo(7);
    assertThat(n2.requestVote(vote("n2", "n1", 8)).getTerm()).isEqualTo(8);
    // The secret alone does not make a caller a node.
    assertThatThrownBy(() -> node("n2").read()).isInstanceOf(IOException.class);
  }

  @Test
  void peerOfARemovedCaLosesBothConnections(@TempDir Path folder) throws Exception {
    TestTls authority = new TestTls(folder, "test");
    tls = authority.node("n2", Mode.REQUIRE);
    authority.renewAuthority();
    tls.context().orElseThrow().refresh();
    RaftTransport n2 = started("n2", "secret", at2);
    tls = authority.nodeWithFastClock("n1");
    RaftTransport n1 = started("n1", "secret", at1);
    n1.requestVote(vote("n1", "n2", 7));
    n2.requestVote(vote("n2", "n1", 7));

    authority.dropOldAuthority();
    tls.context().orElseThrow().refresh();
    tls.context().orElseThrow().refresh();

    await()
        .atMost(MAX_WAIT)
        .untilAsserted(() -> {
          assertThatThrownBy(() -> n1.requestVote(vote("n1", "n2", 8)))
              .isInstanceOf(IOException.class);
          assertThatThrownBy(() -> n2.requestVote(vote("n2", "n1", 8)))
              .isInstanceOf(IOException.class);
        });
  }

  /** It got hold of the secret, too. */
  @Test
  void validClientCertificateDoesNotAuthenticatePeer(@TempDir Path folder) throws Exception {
    TestTls authority = new TestTls(folder, "test");
    tls = authority.node("n1", Mode.REQUIRE);
    started("n1", "secret", at1);
    PeerIdentity n2 = new PeerIdentity("n2", "secret");

    RawPeer node = encrypted(authority.node("n2"));
    node.greet(n2, GROUP, "n1");
    assertThat(node.askForVote(vote("n2", "n1", 7), RequestVoteReplyProto.parser()).getTerm())
        .isEqualTo(7);

    RawPeer client = encrypted(authority.client("n2"));
    assertThatThrownBy(() -> client.greet(n2, GROUP, "n1")).isInstanceOf(IOException.class);
    assertThat(votes).hasValue(1);
  }

  private RawPeer encrypted(TlsFiles own) throws Exception {
    RawPeer plain = RawPeer.open(at1);
    peers.add(plain);
    RawPeer encrypted = plain.encrypt(TlsContext.ofClient(own));
    peers.add(encrypted);
    return encrypted;
  }

  @Test
  void requireModeNeverDialsPlaintext(@TempDir Path folder) throws Exception {
    started("n2", "secret", at2);
    tls = new TestTls(folder, "test").node("n1", Mode.REQUIRE);
    RaftTransport n1 = started("n1", "secret", at1);
    assertThatThrownBy(() -> n1.requestVote(vote("n1", "n2", 7)))
        .hasStackTraceContaining("n2 answers without TLS");
    assertThat(votes).hasValue(0);
  }

  @Test
  void allowModeDialsPeersInPlaintext(@TempDir Path folder) throws Exception {
    started("n2", "secret", at2);
    tls = new TestTls(folder, "test").node("n1", Mode.ALLOW);
    RaftTransport n1 = started("n1", "secret", at1);
    assertThat(n1.requestVote(vote("n1", "n2", 7)).getTerm()).isEqualTo(7);
  }

  @Test
  void plaintextEndsInBothDirectionsOnceAnEtcdMemberHasHttps(@TempDir Path folder)
      throws Exception {
    RaftTransport n2 = started("n2", "secret", at2);
    tls = new TestTls(folder, "test").node("n1", Mode.ALLOW);
    tls.beEtcdMember("n1");
    RaftTransport n1 = started("n1", "secret", at1);
    n1.requestVote(vote("n1", "n2", 7));
    n2.requestVote(vote("n2", "n1", 7));

    tls.useHttpsMembers(Set.of("n2"));

    await()
        .atMost(MAX_WAIT)
        .untilAsserted(() -> {
          assertThatThrownBy(() -> n1.requestVote(vote("n1", "n2", 8)))
              .hasStackTraceContaining("n2 answers without TLS")
              .hasStackTraceContaining("--peer-cert-file");
          assertThatThrownBy(() -> n2.requestVote(vote("n2", "n1", 8)))
              .isInstanceOf(IOException.class);
        });
  }

  @Test
  void deniedNodeIsRejectedInBothDirections(@TempDir Path folder) throws Exception {
    TestTls authority = new TestTls(folder, "test");
    for (Mode mode : Mode.values()) {
      denied.clear();
      tls = mode == Mode.OFF ? NodeTls.OFF : authority.node("n1", mode);
      RaftTransport n1 = started("n1", "secret", at1);
      tls = mode == Mode.OFF ? NodeTls.OFF : authority.node("n2", mode);
      RaftTransport n2 = started("n2", "secret", at2);
      denied.add(mode == Mode.OFF ? "node:n2" : "spiffe://test/node/n2");
      int before = votes.get();
      assertThatThrownBy(() -> n1.requestVote(vote("n1", "n2", 7)))
          .hasStackTraceContaining("node n2 is denied");
      assertThatThrownBy(() -> n2.requestVote(vote("n2", "n1", 7))).isInstanceOf(IOException.class);
      assertThat(votes).as("mode %s", mode).hasValue(before);
      denied.clear();
      denied.add("spiffe://test/node/n3");
      await()
          .atMost(MAX_WAIT)
          .ignoreExceptionsInstanceOf(IOException.class)
          .until(() -> n1.requestVote(vote("n1", "n2", 8)).getTerm() == 8);
      n1.close();
      n2.close();
    }
  }

  @Test
  void aNodeLosesItsConnectionSoonAfterItIsDenied() throws Exception {
    started("n1", "secret", at1);
    RawPeer n2 = node("n2");
    RawPeer n3 = node("n3");
    assertThat(n2.askForVote(vote("n2", "n1", 7), RequestVoteReplyProto.parser()).getTerm())
        .isEqualTo(7);
    denied.add("node:n2");
    assertThat(n2.isEnded()).isTrue();
    assertThat(n3.askForVote(vote("n3", "n1", 8), RequestVoteReplyProto.parser()).getTerm())
        .isEqualTo(8);
  }

  @Test
  void aTakenPortIsAnError() throws Exception {
    started("n1", "secret", at1);
    assertThatThrownBy(() -> started("n2", "secret", at1))
        .isInstanceOf(UncheckedIOException.class)
        .hasMessageContaining(at1);
  }

  private List<String> threads() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.isAlive() && !others.contains(thread))
        .map(Thread::getName)
        .filter(name -> name.startsWith("stele-raft-"))
        .toList();
  }

  private RawPeer stranger() throws IOException {
    RawPeer stranger = RawPeer.open(at1);
    peers.add(stranger);
    assertThat(stranger.read().kind()).isEqualTo(FrameKind.CHALLENGE);
    return stranger;
  }

  private RawPeer node(String id) throws IOException {
    RawPeer node = RawPeer.connect(at1, new PeerIdentity(id, "secret"), GROUP, "n1");
    peers.add(node);
    return node;
  }

  private TransportSettings.HistoryCheck history(String id) {
    return new TransportSettings.HistoryCheck() {
      @Override
      public void requireRaft() throws IOException {
        if (avoidingRaft.contains(id)) {
          throw new IOException("avoids Raft");
        }
      }

      @Override
      public boolean isReverted() {
        return reverted;
      }
    };
  }

  private static Inquiries.Outcome ask(
      RaftTransport asker, String peer, String at, Duration timeout) {
    return asker.inquiries().ask(peer, at, new byte[] {7}, timeout).join();
  }

  private static void answersWithQuestion(RaftTransport transport) {
    transport.inquiries().answerWith((_, question) -> CompletableFuture.completedFuture(question));
  }

  private RaftTransport started(String id, String secret, String listen) throws IOException {
    TransportSettings setup =
        new TransportSettings(
            new PeerIdentity(id, secret),
            tls,
            from -> {},
            node -> denied.contains(node.name()),
            GROUP,
            listen,
            Network.REAL,
            new TransportSettings.VoteGuard() {
              @Override
              public void syncBeforeSend(long term) {
                if (!durable || term > savedTerm) {
                  throw new IllegalStateException("not durable");
                }
              }

              @Override
              public void syncVoteBeforeSend(long term, RaftPeerId candidate) {
                syncBeforeSend(term);
                syncedVotes.add(id + " voted for " + candidate + " in term " + term);
              }

              @Override
              public boolean mayStand() {
                return mayStand;
              }
            },
            (term, index, atNanos) -> {},
            history(id),
            NO_INSTALLS,
            Ticker.SYSTEM,
            Duration.ofMillis(300),
            electionTimeoutMax,
            peer ->
                new NodeAddress(
                    "", "", settled.getOrDefault(peer.getId().toString(), peer.getAddress())));
    RaftServer server = server();
    servers.put(id, server);
    RaftTransport transport = new RaftTransport(setup, server, server::requestVote);
    open.add(transport);
    transport.addRaftPeers(List.of(peer("n1", at1), peer("n2", at2)));
    transport.start();
    return transport;
  }

  /**
   * A fake of Ratis that votes for every candidate, follows n2 in term 1, and completes appends
   * when the test says so.
   */
  private RaftServer server() {
    DivisionInfo info =
        fake(
            DivisionInfo.class,
            (proxy, method, arguments) ->
                switch (method.getName()) {
                  case "getLeaderId" -> RaftPeerId.valueOf("n2");
                  case "isFollower" -> true;
                  case "isCandidate" -> candidate;
                  case "isListener" -> false;
                  case "getLifeCycleState" -> LifeCycle.State.RUNNING;
                  case "getCurrentTerm" -> currentTerm;
                  default -> throw new UnsupportedOperationException(method.getName());
                });
    RaftLog log = fake(RaftLog.class, (proxy, method, arguments) -> flushed);
    RaftConfiguration unchanging =
        fake(RaftConfiguration.class, (proxy, method, arguments) -> List.of());
    RaftServer.Division division =
        fake(
            RaftServer.Division.class,
            (proxy, method, arguments) ->
                switch (method.getName()) {
                  case "getInfo" -> info;
                  case "getRaftConf" -> unchanging;
                  case "properties" -> null;
                  default -> log;
                });
    return fake(
        RaftServer.class,
        (proxy, method, arguments) ->
            switch (method.getName()) {
              case "requestVote" -> {
                votes.incrementAndGet();
                RequestVoteRequestProto asked = (RequestVoteRequestProto) arguments[0];
                yield RequestVoteReplyProto.newBuilder().setTerm(asked.getCandidateTerm()).build();
              }
              case "getDivision" -> division;
              case "appendEntriesAsync" -> appends.remove();
              default -> throw new UnsupportedOperationException(method.getName());
            });
  }

  private static <T> T fake(Class<T> type, InvocationHandler handler) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }

  private static AppendEntriesRequestProto append(long index) {
    return AppendEntriesRequestProto.newBuilder()
        .setServerRequest(vote("n2", "n1", 1).getServerRequest())
        .setLeaderTerm(1)
        .addEntries(LogEntryProto.newBuilder().setTerm(1).setIndex(index))
        .build();
  }

  private static AppendEntriesReplyProto taken(long index) {
    return AppendEntriesReplyProto.newBuilder()
        .setResult(AppendResult.SUCCESS)
        .setMatchIndex(index)
        .build();
  }

  private static RaftPeer peer(String id, String address) {
    return RaftPeer.newBuilder().setId(id).setAddress(address).build();
  }

  private static RequestVoteRequestProto vote(String from, String to, long term) {
    return RequestVoteRequestProto.newBuilder()
        .setServerRequest(
            RaftRpcRequestProto.newBuilder()
                .setRequestorId(ByteString.copyFromUtf8(from))
                .setReplyId(ByteString.copyFromUtf8(to))
                .setRaftGroupId(
                    RaftGroupIdProto.newBuilder()
                        .setId(RaftGroupId.valueOf(UUID.fromString(GROUP)).toByteString())))
        .setCandidateTerm(term)
        .build();
  }

  private static String free() {
    return "127.0.0.1:" + FreePorts.find();
  }
}
