// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import com.google.common.net.InetAddresses;
import dev.stele.cli.CliException;
import dev.stele.proto.peer.v1.EtcdRosterGrpc;
import dev.stele.proto.peer.v1.EtcdRosterRequest;
import dev.stele.proto.peer.v1.EtcdRosterResponse;
import dev.stele.server.api.etcd.member.PeerUrl;
import dev.stele.server.lifecycle.MemberIdentity;
import dev.stele.server.lifecycle.MemberIdentity.Unlisted;
import dev.stele.server.lifecycle.MemberIdentity.Verdict;
import dev.stele.server.net.HostResolverProvider;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.transport.call.PeerClient;
import dev.stele.tls.CertificateProblem;
import dev.stele.tls.HostNodeIds;
import dev.stele.tls.HostResolver;
import dev.stele.tls.TlsContext;
import io.grpc.ChannelCredentials;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.TlsChannelCredentials;
import java.io.IOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Finds the node id of a member without data, which etcd's flags do not have, from the {@code
 * --initial-*} flags and its peers. {@link MemberIdentity} has the rules.
 */
final class MemberLookup {
  /** Long enough for the first TLS handshake of a JVM on a busy machine. */
  private static final Duration ASK_TIMEOUT = Duration.ofSeconds(10);

  /** A peer may not have applied the addition yet. */
  private static final int JOIN_ATTEMPTS = 10;

  private static final Duration JOIN_PAUSE = Duration.ofMillis(500);

  /** A leader calls a lost member ten times a second. */
  private static final Duration CALLER_TIMEOUT = Duration.ofMillis(400);

  private final EtcdFlags flags;
  private final EtcdFlagSettings settings;
  private final PeerUrl own;
  private final List<PeerUrl> all;

  /** Why each peer did not respond. */
  private final Map<String, String> failures = new ConcurrentHashMap<>();

  MemberLookup(EtcdFlags flags, EtcdFlagSettings settings) {
    this.flags = flags;
    this.settings = settings;
    this.own = settings.peerUrl();
    this.all = initialCluster();
  }

  private List<PeerUrl> initialCluster() {
    String flag = "initial-cluster";
    Map<String, PeerUrl> members = new LinkedHashMap<>();
    for (String entry : flags.get(flag, settings.name() + "=" + own).split(",", -1)) {
      if (entry.isBlank()) {
        // From a template's loop.
        continue;
      }
      int equals = entry.indexOf('=');
      PeerUrl url = settings.peerUrl(flag, entry.substring(equals + 1));
      // etcdctl prints an empty name for each other member that has not started.
      String name = equals > 0 ? entry.substring(0, equals).strip() : url.toString();
      if (members.containsKey(name)) {
        // A member with several URLs. Only the first is used.
        continue;
      }
      if (members.values().stream().anyMatch(other -> other.address().equals(url.address()))) {
        throw EtcdFlags.invalid(flag, "needs a distinct URL for each name, but has " + entry);
      }
      if (url.isEncrypted() && settings.peerFiles().isEmpty()) {
        throw EtcdFlags.invalid(
            flag,
            "has "
                + entry
                + ", so this member needs --peer-cert-file, --peer-key-file and --peer-trusted-ca-file");
      }
      members.put(name, url);
    }
    // The list keeps the scheme with which the cluster was formed.
    PeerUrl listed = members.get(settings.name());
    if (listed == null || !listed.address().equals(own.address())) {
      throw EtcdFlags.invalid(
          flag,
          "must have "
              + settings.name()
              + "="
              + own
              + ", from --name and --initial-advertise-peer-urls");
    }
    return List.copyOf(members.values());
  }

  /** Asks the peers at this distance from their URLs. */
  MemberIdentity identity(int apiOffset) throws IOException {
    return ask(all.stream().map(peer -> peer.withApiOffset(apiOffset)).toList());
  }

  EtcdMember member() throws IOException, InterruptedException {
    if (flags.isEmpty("initial-cluster")) {
      // As in etcd. With a template's missing value, each member would form its own cluster.
      throw EtcdFlags.invalid(
          "initial-cluster", "is empty: list all members, or remove the flag for a single member");
    }
    Verdict verdict =
        flags.choice("initial-cluster-state", "new", "existing").equals("existing")
            ? join()
            : ask(all.size() == 1 ? caller() : all).founding(all.size());
    return switch (verdict) {
      case MemberIdentity.Added added -> {
        // It can check the certificate of a peer that has moved only if it knows the new host.
        Stream<NodeAddress> moved =
            added.peers().stream()
                .filter(node ->
                    !HostNodeIds.matches(node.id(), List.of(PeerUrl.of(node, false).host())));
        yield new EtcdMember(
            added.id(), Stream.concat(Stream.of(own.node(added.id())), moved).toList(), true);
      }
      case MemberIdentity.Listed listed ->
          new EtcdMember(listed.id(), listed.nodes(), listed.started());
      case Unlisted unlisted -> member(unlisted);
    };
  }

  private EtcdMember member(Unlisted verdict) {
    return switch (verdict) {
      case FOUNDER ->
          EtcdMember.founder(own, all, flags.get("initial-cluster-token", "etcd-cluster"));
      case SOLE_FOUNDER -> EtcdMember.founder(own, all, UUID.randomUUID().toString());
      case NO_RESPONSE ->
          throw CliException.unavailable("no member of --initial-cluster responds: " + failures)
              .withAdvice(
                  "Check that these ports are open, and that --api-port-offset is the same as on the other members.");
      case NOT_ADDED ->
          throw EtcdFlags.invalid(
              "initial-cluster-state",
              "is existing, but no member was added at "
                  + own
                  + ": run 'etcdctl member add' first, or 'etcdctl member update' if this member had another peer URL");
      case IRREPARABLE ->
          throw EtcdFlags.invalid(
              "data-dir",
              "is empty, but the member at "
                  + own
                  + " has already run: use 'etcdctl member remove' and 'etcdctl member add', then start"
                  + " with --initial-cluster-state=existing");
    };
  }

  /**
   * A member that calls this one's peer port, assuming that it has the same port. kubeadm's first
   * member lists only itself, however many have joined it since.
   */
  private List<PeerUrl> caller() {
    PeerUrl listener = settings.peerListenUrl();
    // Another process may have a port that this member only advertises.
    PeerUrl at = own.port() == listener.port() && isLocal(own) ? own : listener;
    if (!isLocal(at)) {
      // A start that failed later would leave the data of a second cluster for the next one.
      throw CliException.unavailable(
              "cannot listen for peers: " + at.host() + " is not an address of this machine")
          .withAdvice(
              "Start the member again once the address exists, or correct --listen-peer-urls.");
    }
    try (ServerSocket socket = new ServerSocket()) {
      socket.bind(HostResolver.SYSTEM.socketAddress(at.host(), at.port()));
      socket.setSoTimeout((int) CALLER_TIMEOUT.toMillis());
      try (Socket call = socket.accept()) {
        String host = InetAddresses.toAddrString(call.getInetAddress());
        return List.of(new PeerUrl(own.isEncrypted(), host, own.port(), own.apiOffset()));
      }
    } catch (SocketTimeoutException noCall) {
      return List.of();
    } catch (IOException e) {
      throw CliException.unavailable(
              "cannot listen for peers at " + at.address() + ": " + e.getMessage())
          .withAdvice("Stop the process that uses this port, or correct --listen-peer-urls.");
    }
  }

  private static boolean isLocal(PeerUrl url) {
    try (ServerSocket probe = new ServerSocket()) {
      probe.bind(HostResolver.SYSTEM.socketAddress(url.host(), 0));
      return true;
    } catch (IOException unknownOrForeign) {
      return false;
    }
  }

  private Verdict join() throws IOException, InterruptedException {
    for (int attempt = 1; ; attempt++) {
      Verdict verdict = ask(all).joining();
      if (attempt == JOIN_ATTEMPTS
          || (verdict != Unlisted.NO_RESPONSE && verdict != Unlisted.NOT_ADDED)) {
        return verdict;
      }
      Thread.sleep(JOIN_PAUSE.toMillis());
    }
  }

  private static MemberIdentity.Roster roster(EtcdRosterResponse response) {
    return new MemberIdentity.Roster(
        response.getMembersList().stream()
            .map(it ->
                new MemberIdentity.Entry(
                    new NodeAddress(it.getId(), it.getApi(), it.getRaft()),
                    it.getPending(),
                    it.getStarted()))
            .toList(),
        response.getRepairs());
  }

  private MemberIdentity ask(List<PeerUrl> peers) throws IOException {
    Optional<ChannelCredentials> tls = peers.isEmpty() ? Optional.empty() : tlsCredentials();
    List<MemberIdentity.Roster> known = new ArrayList<>();
    for (PeerUrl peer : peers) {
      if (peer.address().equals(own.address())) {
        continue;
      }
      // TLS comes first, because the peer may have moved to https since the list was written.
      Optional<EtcdRosterResponse> response = tls.flatMap(credentials -> ask(peer, credentials));
      if (response.isEmpty() && !own.isEncrypted() && !peer.isEncrypted()) {
        response = ask(peer, InsecureChannelCredentials.create());
      }
      known.add(roster(response.orElse(EtcdRosterResponse.getDefaultInstance())));
    }
    return new MemberIdentity(own.address(), known);
  }

  private Optional<ChannelCredentials> tlsCredentials() {
    if (settings.peerFiles().isEmpty()) {
      return Optional.empty();
    }
    try {
      TlsContext tls = TlsContext.ofClient(settings.peerFiles().get());
      return Optional.of(
          TlsChannelCredentials.newBuilder()
              .keyManager(tls.keys())
              .trustManager(tls.servers())
              .build());
    } catch (CertificateProblem e) {
      if (own.isEncrypted() || all.stream().anyMatch(PeerUrl::isEncrypted)) {
        throw EtcdFlags.invalid("peer-cert-file", "cannot be used: " + e.getMessage());
      }
      return Optional.empty();
    }
  }

  private Optional<EtcdRosterResponse> ask(PeerUrl peer, ChannelCredentials credentials) {
    ManagedChannel channel =
        Grpc.newChannelBuilder(HostResolverProvider.target(peer.node("peer")), credentials)
            .proxyDetector(address -> null)
            .disableServiceConfigLookUp()
            .build();
    try {
      return Optional.of(
          EtcdRosterGrpc.newBlockingStub(channel)
              .withDeadlineAfter(ASK_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
              .list(EtcdRosterRequest.getDefaultInstance()));
    } catch (StatusRuntimeException e) {
      failures.put(peer.apiAddress(), PeerClient.describe(e.getStatus()));
      return Optional.empty();
    } finally {
      channel.shutdownNow();
    }
  }
}
