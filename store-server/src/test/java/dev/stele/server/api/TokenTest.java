// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static dev.stele.server.api.RawCall.headers;
import static dev.stele.server.api.Requests.put;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import com.google.protobuf.ByteString;
import com.nimbusds.jose.JOSEException;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.JWSHeader;
import com.nimbusds.jose.crypto.ECDSASigner;
import com.nimbusds.jose.jwk.Curve;
import com.nimbusds.jose.jwk.ECKey;
import com.nimbusds.jose.jwk.gen.ECKeyGenerator;
import com.nimbusds.jwt.JWTClaimsSet;
import com.nimbusds.jwt.SignedJWT;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.PipelineGrpc;
import dev.stele.proto.v1.PutRequest;
import dev.stele.server.TestTls;
import dev.stele.server.api.RawCall.End;
import dev.stele.server.common.AccessGuard;
import dev.stele.server.common.NodeTls.Mode;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Delete;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Reason;
import dev.stele.server.diagnostics.HttpListener;
import dev.stele.server.diagnostics.HttpListener.HttpSettings;
import dev.stele.server.port.ReadIndex;
import dev.stele.server.request.Readiness;
import dev.stele.tls.AccessToken;
import dev.stele.tls.TlsContext;
import dev.stele.tls.TlsFiles;
import io.grpc.ClientInterceptors;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.TlsChannelCredentials;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.stub.MetadataUtils;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Date;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/** Callers that show a token. */
@Tag("integration")
final class TokenTest {
  private static final String TOKEN = "stele_" + "x".repeat(43);
  private static final String HASH = AccessToken.of(TOKEN).orElseThrow().sha256();
  private static final Metadata SHOWN = bearer(TOKEN);

  private final Logger logger = (Logger) LoggerFactory.getLogger(AccessGuard.class);
  private final ListAppender<ILoggingEvent> lines = new ListAppender<>();
  private final List<ManagedChannel> channels = new ArrayList<>();
  @TempDir private Path folder;
  private TestTls authority;
  private TlsFiles alice;
  private TestNode node;

  @BeforeEach
  void start() throws Exception {
    authority = new TestTls(folder, "test");
    alice = authority.client("alice");
    node = TestNode.secured("n1", TestNode.LIMITS, authority.node("n1", Mode.ALLOW));
    node.decide(new RaiseFeatureLevel(2));
    node.decide(new RaiseFeatureLevel(3));
    write("stele-auth/grant/ci", "name token:ci\nrole admin");
    write("stele-auth/grant/alice", "name spiffe://test/client/alice\nrole admin");
    write("stele-auth/mode", "enforce");
    logger.setLevel(Level.INFO);
    lines.start();
    logger.addAppender(lines);
  }

  @AfterEach
  void stop() {
    logger.detachAppender(lines);
    logger.setLevel(null);
    channels.forEach(ManagedChannel::shutdownNow);
    node.close();
  }

  private static Metadata bearer(String token) {
    return headers("authorization", "Bearer " + token);
  }

  private void write(String key, String body) {
    decide(new Put(Key.of(key), Bytes.utf8(body), Expect.ANYTHING, Optional.empty(), List.of()));
  }

  private void decide(Command command) {
    Principal admin = new Principal("n1", Principal.Kind.NODE, "");
    assertThat(node.decide(new CallerCommand(admin, command))).isNotInstanceOf(Refusal.class);
  }

  private ManagedChannel encrypted() throws Exception {
    TlsContext own = TlsContext.ofClient(alice);
    ManagedChannel channel =
        Grpc.newChannelBuilder(
                node.address().api(),
                TlsChannelCredentials.newBuilder()
                    .keyManager(own.keys())
                    .trustManager(own.servers())
                    .build())
            .build();
    channels.add(channel);
    return channel;
  }

  private static End write(ManagedChannel channel, Metadata headers) {
    return RawCall.call(
        channel, FactsGrpc.getPutMethod(), headers, put("desired/a").build().toByteArray());
  }

  private String writer() {
    return node.store.latest().fact(Key.of("desired/a")).orElseThrow().by();
  }

  private void assertNotValid(End end) {
    assertThat(end.status().getCode()).isEqualTo(Status.Code.UNAUTHENTICATED);
    assertThat(end.status().getDescription()).isEqualTo("the token is not valid");
  }

  private String lastLine() {
    String line = String.valueOf(lines.list.get(lines.list.size() - 1).getKeyValuePairs());
    assertThat(line).doesNotContain(TOKEN);
    return line;
  }

  @Test
  void tokenOverridesCertificateWithoutFallback() throws Exception {
    ManagedChannel channel = encrypted();
    write("stele-auth/token/ci", "sha256 " + HASH);
    assertThat(write(channel, new Metadata()).status().isOk()).isTrue();
    assertThat(writer()).isEqualTo("spiffe://test/client/alice");
    assertThat(write(channel, SHOWN).status().isOk()).isTrue();
    assertThat(writer()).isEqualTo("token:ci");

    assertNotValid(write(channel, bearer("stele_foreign")));
    assertThat(lastLine())
        .contains("127.0.0.1: no token has the SHA-256 ")
        .doesNotContain("stele_foreign");
    for (String bad : List.of("Basic YTpi", "Bearer", "Bearer a b", "")) {
      assertNotValid(write(channel, headers("authorization", bad)));
      assertThat(lastLine()).contains("is not of the form 'Bearer TOKEN'");
    }
    decide(
        new Delete(
            KeyRange.single(Key.of("stele-auth/token/ci")), OptionalLong.empty(), List.of()));
    assertNotValid(write(channel, SHOWN));
  }

  @Test
  void anExpiredTokenIsRefused() throws Exception {
    write("stele-auth/token/ci", "sha256 " + HASH + " until 1");
    assertNotValid(write(encrypted(), SHOWN));
    assertThat(lastLine()).contains("the token of token:ci expired at 1970-01-01T00:00:00.001Z");
  }

  @Test
  void withoutTlsATokenIsRefusedAndHasToBeReplaced() {
    write("stele-auth/token/ci", "sha256 " + HASH);
    End end = write(node.channel(), SHOWN);
    assertThat(end.status().getCode()).isEqualTo(Status.Code.UNAUTHENTICATED);
    assertThat(end.status().getDescription()).contains("tokens require TLS", "rotate this one");
    assertThat(lastLine()).contains("a token was sent without TLS");
    HealthGrpc.newBlockingStub(node.channel()).check(HealthCheckRequest.getDefaultInstance());
  }

  @Test
  void laggingNodeCatchesUpBeforeRejectingUnknownToken() throws Exception {
    node.gate =
        new TestNode.OpenGate() {
          @Override
          public CompletableFuture<Admission> linearizable(long deadlineNanos) {
            // On another thread, as when another node is asked.
            return CompletableFuture.supplyAsync(() -> {
              write("stele-auth/token/ci", "sha256 " + HASH);
              return new Admitted();
            });
          }
        };
    assertThat(write(encrypted(), SHOWN).status().isOk()).isTrue();
    assertThat(writer()).isEqualTo("token:ci");
  }

  @Test
  void nodeThatCannotVerifyTokenDoesNotReportItInvalid() throws Exception {
    node.gate =
        new TestNode.OpenGate() {
          @Override
          public CompletableFuture<Admission> linearizable(long deadlineNanos) {
            return CompletableFuture.completedFuture(
                new ReadIndex.Denied(Reason.NO_QUORUM, "no leader is known"));
          }
        };
    assertThat(write(encrypted(), SHOWN).reason()).isEqualTo("NO_QUORUM");
    // No newer permission could make this one valid.
    assertNotValid(write(encrypted(), bearer("a.b.c")));
  }

  @Test
  void aStreamEndsWhenItsTokenExpires() throws Exception {
    // The handshake and a first call take seconds on a busy machine, so they come first.
    ManagedChannel channel = encrypted();
    assertThat(write(channel, new Metadata()).status().isOk()).isTrue();
    long soon = System.currentTimeMillis() + 6_000;
    write("stele-auth/token/ci", "sha256 " + HASH + " until " + soon);
    ExchangeCall stream =
        ExchangeCall.open(
            ClientInterceptors.intercept(
                channel, MetadataUtils.newAttachHeadersInterceptor(SHOWN)));
    stream.send(ExchangeCall.put(1, put("desired/a")));
    assertThat(stream.next().answer().hasPut()).isTrue();
    assertThat(stream.end().status().isOk()).isTrue();
    assertThat(System.currentTimeMillis()).isGreaterThanOrEqualTo(soon);
    assertNotValid(RawCall.call(encrypted(), PipelineGrpc.getExchangeMethod(), SHOWN, new byte[0]));
  }

  @Test
  void aJwtNamesItsCallerAtEachNode() throws Exception {
    ECKey key = new ECKeyGenerator(Curve.P_256).generate();
    String issuer = "iss https://id.example\naud stele\ngroups roles\nkey ";
    write("stele-auth/grant/ops", "name jwt:corp/@ops\nrole admin");
    Instant now = Instant.now();
    String jwt = jwt(key, now);
    ManagedChannel channel = encrypted();
    assertNotValid(write(channel, bearer(jwt)));
    assertThat(lastLine()).contains("unknown issuer 'https://id.example'").doesNotContain(jwt);

    assertThat(putAsAlice("stele-auth/issuer/corp", issuer + key.toJSONString()).getDescription())
        .contains("body line 4 contains a private key");
    assertThat(
            putAsAlice("stele-auth/issuer/corp", issuer + key.toPublicJWK().toJSONString()).isOk())
        .isTrue();
    for (int call = 0; call < 2; call++) {
      assertThat(write(channel, bearer(jwt)).status().isOk()).isTrue();
      assertThat(writer()).isEqualTo("jwt:corp/bob");
    }

    long before = now.plusSeconds(1).toEpochMilli();
    write("stele-auth/deny/bob", "jwt:corp/bob issued before " + before);
    assertThat(write(channel, bearer(jwt)).reason()).isEqualTo("FORBIDDEN");
    String next = jwt(key, now.plusSeconds(2));
    assertThat(write(channel, bearer(next)).status().isOk()).isTrue();
  }

  @Test
  void forwardedCallCarriesCallersGroups() throws Exception {
    ECKey key = new ECKeyGenerator(Curve.P_256).generate();
    TestNode leader = node;
    write("stele-auth/grant/ops", "name jwt:corp/@ops\nrole admin");
    write("stele-auth/issuer/corp", "iss https://id.example\naud stele\nkey {}");
    TestNode follower =
        TestNode.secured(
            "n2", TestNode.LIMITS, authority.node("n2", Mode.REQUIRE), leader.address());
    try {
      node = follower;
      follower.decide(new RaiseFeatureLevel(2));
      follower.decide(new RaiseFeatureLevel(3));
      String issuer = "iss https://id.example\naud stele\ngroups roles\nkey ";
      write("stele-auth/issuer/corp", issuer + key.toPublicJWK().toJSONString());
      follower.standing = TestNode.following(Optional.of("n1"));
      End end = write(encrypted(), bearer(jwt(key, Instant.now())));
      assertThat(end.status().isOk()).as("%s", end).isTrue();
    } finally {
      node = leader;
      follower.close();
    }
    assertThat(writer()).isEqualTo("jwt:corp/bob");
  }

  private static String jwt(ECKey key, Instant issued) throws JOSEException {
    JWTClaimsSet claims =
        new JWTClaimsSet.Builder()
            .issuer("https://id.example")
            .audience("stele")
            .subject("bob")
            .claim("roles", List.of("ops"))
            .issueTime(Date.from(issued))
            .expirationTime(Date.from(issued.plusSeconds(600)))
            .build();
    SignedJWT jwt = new SignedJWT(new JWSHeader(JWSAlgorithm.ES256), claims);
    jwt.sign(new ECDSASigner(key));
    return jwt.serialize();
  }

  /** As an administrator. */
  private Status putAsAlice(String key, String body) throws Exception {
    PutRequest request =
        PutRequest.newBuilder()
            .setKey(ByteString.copyFromUtf8(key))
            .setBody(ByteString.copyFromUtf8(body))
            .build();
    return RawCall.call(
            encrypted(), FactsGrpc.getPutMethod(), new Metadata(), request.toByteArray())
        .status();
  }

  @Test
  void metricsEndpointAcceptsTokens() throws Exception {
    write("stele-auth/token/ci", "sha256 " + HASH);
    PrometheusMeterRegistry metrics = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
    SSLContext ssl = SSLContext.getInstance("TLS");
    TrustManager[] trusted = {TlsContext.ofClient(alice).servers()};
    ssl.init(null, trusted, new SecureRandom());
    HttpClient client = HttpClient.newBuilder().sslContext(ssl).build();
    try (HttpListener pages =
        HttpListener.start(
            new HttpSettings("127.0.0.1", 0, true),
            node.context,
            new Readiness(node.context),
            node.server().etcdHealth(),
            metrics)) {
      String at = "https://127.0.0.1:" + pages.port();
      assertThat(get(client, at + "/metrics", TOKEN).statusCode()).isEqualTo(200);
      HttpResponse<String> refused = get(client, at + "/metrics", "stele_other");
      assertThat(refused.statusCode()).isEqualTo(401);
      assertThat(refused.headers().firstValue("WWW-Authenticate")).contains("Bearer");
      assertThat(get(client, at + "/livez", "stele_other").statusCode()).isEqualTo(200);
    }
    try (HttpListener pages =
        HttpListener.start(
            new HttpSettings("127.0.0.1", 0, false),
            node.context,
            new Readiness(node.context),
            node.server().etcdHealth(),
            metrics)) {
      String at = "http://127.0.0.1:" + pages.port();
      assertThat(get(client, at + "/version", TOKEN).body()).contains("rotate this one");
      assertThat(get(client, at + "/livez", "").statusCode()).isEqualTo(200);
      assertThat(get(client, at.replace("http:", "https:") + "/metrics", TOKEN).statusCode())
          .as("a node with certificates accepts HTTPS without http.tls")
          .isEqualTo(200);
    }
  }

  private static HttpResponse<String> get(HttpClient client, String page, String token)
      throws Exception {
    return client.send(
        HttpRequest.newBuilder(URI.create(page)).header("Authorization", "Bearer " + token).build(),
        BodyHandlers.ofString());
  }
}
