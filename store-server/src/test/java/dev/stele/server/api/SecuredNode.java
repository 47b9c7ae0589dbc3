// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.RemoveNodeRequest;
import dev.stele.proto.v1.StatusRequest;
import dev.stele.server.TestTls;
import dev.stele.server.common.NodeTls.Mode;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Delete;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.transport.call.Credentials;
import dev.stele.tls.AccessToken;
import dev.stele.tls.TlsContext;
import dev.stele.tls.TlsFiles;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.TlsChannelCredentials;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;

/** A node that takes TLS only, with a connection of each sort of caller that it may meet. */
final class SecuredNode implements AutoCloseable {
  /** The caller. All but the stranger and the token's owner show a certificate. */
  enum Identity {
    STRANGER,
    /** Has a good certificate, and nobody has given it a role. */
    WITHOUT_GRANT,
    /** Reads every key, and what each watcher reports. */
    READER,
    /** Reads and writes {@code config/elsewhere/}, and nothing that the tests ask for. */
    WRITER_ELSEWHERE,
    OPERATOR,
    ADMIN,
    /** Was an administrator, and has called as one on the same connection. */
    REVOKED,
    /** An administrator whose certificate was good until yesterday. */
    EXPIRED,
    /** An administrator, and denied. */
    DENIED,
    /** Shows the token of an administrator, which was good until 1970. */
    EXPIRED_TOKEN,
    /** Another cluster's authority says that it is our administrator. */
    FOREIGN,
    NODE,
    REMOVED_NODE,
    /** Has the rights that a test gives it, and no others. */
    EXACT
  }

  /** The node that calls, and the one that was removed. */
  static final String OTHER = "n2";

  private static final String REMOVED = "n3";
  private static final String TOKEN = "stele_" + "x".repeat(43);

  final TestNode node;
  private final List<ManagedChannel> connections = new ArrayList<>();
  private final Map<Identity, Channel> channels = new EnumMap<>(Identity.class);
  private final Map<Identity, Channel> jsonChannels = new EnumMap<>(Identity.class);

  SecuredNode(Path folder) throws Exception {
    TestTls authority = new TestTls(Files.createDirectory(folder.resolve("own")), "test");
    TestTls foreign = new TestTls(Files.createDirectory(folder.resolve("foreign")), "test");
    node = TestNode.secured("n1", TestNode.LIMITS, authority.node("n1", Mode.REQUIRE));
    node.decide(new RaiseFeatureLevel(2));
    node.decide(new RaiseFeatureLevel(3));
    Path trusted = authority.client("unused").authorities();
    for (Identity identity : Identity.values()) {
      TlsFiles shown =
          switch (identity) {
            case STRANGER, EXPIRED_TOKEN ->
                new TlsFiles(trusted, Optional.empty(), Optional.empty(), Optional.empty());
            case EXPIRED -> authority.expiredClient(name(identity));
            case FOREIGN -> foreign.client(name(Identity.ADMIN));
            case NODE -> authority.node(OTHER);
            case REMOVED_NODE -> authority.node(REMOVED);
            default -> authority.client(name(identity));
          };
      channels.put(identity, connect(shown, trusted));
      jsonChannels.put(identity, node.jsonChannel(shown, trusted));
    }
    attachProof(Identity.NODE, OTHER);
    attachProof(Identity.REMOVED_NODE, REMOVED);
    attach(Identity.EXPIRED_TOKEN, RawCall.headers("authorization", "Bearer " + TOKEN));
    grantRoles();
    removeNode();
  }

  private static String name(Identity identity) {
    return identity.name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /** How permissions call a client. */
  static String caller(Identity identity) {
    return "spiffe://test/client/" + name(identity);
  }

  private ManagedChannel connect(TlsFiles shown, Path trusted) throws Exception {
    TlsChannelCredentials.Builder credentials =
        TlsChannelCredentials.newBuilder()
            .trustManager(
                TlsContext.ofClient(
                        new TlsFiles(trusted, Optional.empty(), Optional.empty(), Optional.empty()))
                    .servers());
    if (shown.certificate().isPresent()) {
      // Not our own client's, which would not show a certificate that has expired.
      credentials.keyManager(
          shown.certificate().get().toFile(), shown.key().orElseThrow().toFile());
    }
    ManagedChannel channel =
        Grpc.newChannelBuilder(node.address().api(), credentials.build()).build();
    connections.add(channel);
    return channel;
  }

  /** Has all calls show that their caller knows the cluster's secret. */
  private void attachProof(Identity identity, String id) {
    attach(identity, Credentials.of(new PeerIdentity(id, TestNode.SECRET), node.id));
  }

  private void attach(Identity identity, Metadata headers) {
    for (Map<Identity, Channel> protocol : List.of(channels, jsonChannels)) {
      protocol.compute(
          identity,
          (same, channel) ->
              ClientInterceptors.intercept(
                  channel, MetadataUtils.newAttachHeadersInterceptor(headers)));
    }
  }

  private void grantRoles() {
    permit("role/reader", "read /\nread watcher:*");
    permit("role/writer", "read config/elsewhere/\nwrite config/elsewhere/");
    permit("role/operator", "read cluster\nwrite cluster");
    permit("grant/reader", "role reader\nname " + caller(Identity.READER));
    permit("grant/writer", "role writer\nname " + caller(Identity.WRITER_ELSEWHERE));
    permit("grant/operator", "role operator\nname " + caller(Identity.OPERATOR));
    permit("grant/exact", "role exact\nname " + caller(Identity.EXACT));
    for (Identity admin :
        List.of(Identity.ADMIN, Identity.REVOKED, Identity.EXPIRED, Identity.DENIED)) {
      permit("grant/" + name(admin), "role admin\nname " + caller(admin));
    }
    permit("deny/denied", caller(Identity.DENIED));
    permit("token/old", "sha256 " + AccessToken.of(TOKEN).orElseThrow().sha256() + " until 1");
    permit("grant/old", "role admin\nname token:old");
    permit("mode", "enforce");
    for (Identity admin : List.of(Identity.ADMIN, Identity.REVOKED)) {
      for (Protocol protocol : Protocol.values()) {
        var unused =
            ClusterGrpc.newBlockingStub(channel(admin, protocol))
                .status(StatusRequest.getDefaultInstance());
      }
    }
    forget("grant/revoked");
  }

  private void removeNode() {
    RemoveNodeRequest remove = RemoveNodeRequest.newBuilder().setId(REMOVED).build();
    assertThat(ClusterGrpc.newBlockingStub(channel(Identity.ADMIN)).removeNode(remove).getDone())
        .isTrue();
  }

  Channel channel(Identity identity) {
    return channels.get(identity);
  }

  Channel channel(Identity identity, Protocol protocol) {
    return (protocol == Protocol.GRPC ? channels : jsonChannels).get(identity);
  }

  /** Writes the permission {@code stele-auth/PLACE}. */
  void permit(String place, String body) {
    decide(
        new Put(
            Key.of("stele-auth/" + place),
            Bytes.utf8(body),
            Expect.ANYTHING,
            Optional.empty(),
            List.of()));
  }

  /** Deletes the permission {@code stele-auth/PLACE}. */
  void forget(String place) {
    decide(
        new Delete(
            KeyRange.single(Key.of("stele-auth/" + place)), OptionalLong.empty(), List.of()));
  }

  /** Decides {@code command} as one of this node, and requires that it is not refused. */
  Result decide(Command command) {
    Principal self = new Principal(node.id, Principal.Kind.NODE, "");
    Result result = node.decide(new CallerCommand(self, command));
    assertThat(result).isNotInstanceOf(Refusal.class);
    return result;
  }

  @Override
  public void close() throws IOException {
    connections.forEach(ManagedChannel::shutdownNow);
    node.close();
  }
}
