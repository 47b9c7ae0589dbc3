// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import com.nimbusds.jose.JOSEException;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.JWSHeader;
import com.nimbusds.jose.crypto.ECDSASigner;
import com.nimbusds.jose.jwk.Curve;
import com.nimbusds.jose.jwk.ECKey;
import com.nimbusds.jose.jwk.gen.ECKeyGenerator;
import com.nimbusds.jose.util.Base64URL;
import dev.stele.proto.etcd.KVGrpc;
import dev.stele.proto.etcd.RangeRequest;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.testing.LocalCluster;
import dev.stele.testsupport.Seeds;
import dev.stele.tls.AccessToken;
import dev.stele.tls.CertificateProblem;
import dev.stele.tls.PemFiles;
import dev.stele.tls.TlsFiles;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECPublicKey;
import java.time.Instant;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Collectors;
import javax.net.SocketFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A damaged credential gets an authentication error at every listener, never that of an outage. */
@Tag("integration")
final class MutatedCredentialsTest {
  private static final int TRIES = Integer.getInteger("credentials.tries", 60);
  private static final String TOKEN = RoutedCluster.token("ci");
  private static final String SERVED = "OK OK 200 200 200";
  private static final String REJECTED = "UNAUTHENTICATED UNAUTHENTICATED 401 401 401";
  private static final List<String> VALUES =
      List.of(
          "null",
          "true",
          "-1",
          "1e400",
          "9223372036854775807",
          "\"\"",
          "\"\\ud800\"",
          "[]",
          "[null]",
          "{}",
          "{\"kty\":null}",
          "[".repeat(2_000) + "]".repeat(2_000));

  private static LocalCluster cluster;
  private static StoreConfig config;
  private static TlsFiles admin;
  private static ECKey key;
  private RouteClient grpc;
  private RawHttp json;
  private RawHttp gateway;

  private final Random random = new Random(Seeds.ofRun());

  @BeforeAll
  static void start() throws Exception {
    cluster =
        LocalCluster.start(
            1,
            Map.of(
                "tls.mode",
                "require",
                "cluster.auth",
                "enforce",
                "etcd.listen",
                LocalCluster.FREE_PORT,
                "web.listen",
                LocalCluster.FREE_PORT));
    config = cluster.node(0).config();
    admin = cluster.admin("root");
    key = new ECKeyGenerator(Curve.P_256).generate();
    Map.of(
            "issuer/i",
            "iss i\naud a\ngroups groups\nkey " + key.toPublicJWK(),
            "token/ci",
            "sha256 " + AccessToken.of(TOKEN).orElseThrow().sha256(),
            "grant/all",
            "name *\nrole admin")
        .forEach((name, body) ->
            cluster.node(0).putPermission(name, body, RoutedCluster.TIMEOUT).join());
  }

  /** With a valid certificate, to which a rejected token must not fall back. */
  @BeforeEach
  void connect() throws Exception {
    grpc = new RouteClient(config, admin, admin.authorities(), "", false);
    SocketFactory sockets = JsonChannel.tls(admin, admin.authorities());
    json = RawHttp.connect(sockets, config.web().listen().orElseThrow().port());
    gateway = RawHttp.connect(sockets, config.etcd().listen().orElseThrow().port());
  }

  @AfterEach
  void disconnect() throws Exception {
    grpc.close();
    json.close();
    gateway.close();
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  private String outcomes(String token) throws IOException {
    Map<String, String> header = Map.of("authorization", "Bearer " + token);
    return String.join(
        " ",
        code(grpc.api(), FactsGrpc.getGetMethod(), token, Requests.get("desired/a").build()),
        code(
            grpc.etcd(),
            KVGrpc.getRangeMethod(),
            token,
            RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8("a")).build()),
        "" + json.exchange("GET", "/v1/kv/desired/?prefix", header, "").status(),
        "" + gateway.exchange("POST", "/v3/kv/range", header, "{\"key\":\"YQ==\"}").status(),
        "" + gateway.exchange("GET", "/metrics", header, "").status());
  }

  private static String code(
      Channel channel, MethodDescriptor<?, ?> method, String token, Message request) {
    Metadata header = RawCall.headers("authorization", "Bearer " + token);
    return RawCall.listen(
            ClientInterceptors.intercept(
                channel, MetadataUtils.newAttachHeadersInterceptor(header)),
            method,
            request.toByteArray())
        .status()
        .getCode()
        .name();
  }

  /** Replaces, inserts, removes or repeats a part. */
  private String mutate(String text) {
    int at = random.nextInt(text.length());
    char letter = random.nextInt(5) == 0 ? '.' : (char) ('!' + random.nextInt(94));
    String mutated =
        text.substring(0, at)
            + switch (random.nextInt(5)) {
              case 0 -> letter + text.substring(at + 1);
              case 1 -> letter + text.substring(at);
              case 2 -> text.substring(at + 1);
              case 3 -> text.substring(at).repeat(2 + random.nextInt(30));
              default -> "";
            };
    return mutated.equals(text) ? mutate(text) : mutated;
  }

  /** Several texts decode to one signature. */
  private static boolean hasSameContent(String valid, String mutated) {
    int start = valid.lastIndexOf('.') + 1;
    return start > 0
        && mutated.startsWith(valid.substring(0, start))
        && Arrays.equals(
            new Base64URL(valid.substring(start)).decode(),
            new Base64URL(mutated.substring(start)).decode());
  }

  private static String object(Map<String, String> members, String name, String value) {
    Map<String, String> all = new TreeMap<>(members);
    all.put(name, value);
    return all.entrySet().stream()
        .map(each -> '"' + each.getKey() + "\":" + each.getValue())
        .collect(Collectors.joining(",", "{", "}"));
  }

  private static String header(String name, String value) {
    return object(Map.of("alg", "\"ES256\""), name, value);
  }

  private static String claims(String name, String value) {
    long now = Instant.now().getEpochSecond();
    return object(
        Map.of(
            "iss",
            "\"i\"",
            "aud",
            "\"a\"",
            "sub",
            "\"bob\"",
            "iat",
            "" + now,
            "exp",
            "" + (now + 3_600)),
        name,
        value);
  }

  private static String sign(String header, String claims) throws JOSEException {
    String text = Base64URL.encode(header) + "." + Base64URL.encode(claims);
    return text
        + "."
        + new ECDSASigner(key)
            .sign(new JWSHeader(JWSAlgorithm.ES256), text.getBytes(StandardCharsets.UTF_8));
  }

  @Test
  void mutatedTokensAndJwtsAreRejected() throws Exception {
    for (String valid : List.of(TOKEN, sign(header("x", "1"), claims("x", "1")))) {
      assertThat(outcomes(valid)).isEqualTo(SERVED);
      for (int i = 0; i < TRIES; i++) {
        String mutated = mutate(valid);
        assertThat(outcomes(mutated))
            .as(mutated)
            .isIn(REJECTED, hasSameContent(valid, mutated) ? SERVED : REJECTED);
      }
      for (String end : List.of("=a", " a", "é", "a".repeat(AccessToken.MAX_CHARS))) {
        assertThat(outcomes(valid + end)).as(end).isEqualTo(REJECTED);
      }
    }
  }

  @Test
  void signedJwtWithAnyValueInAnyFieldIsServedOrRejected() throws Exception {
    for (String value : VALUES) {
      assertThat(outcomes(sign(value, claims("x", "1")))).as(value).isEqualTo(REJECTED);
      assertThat(outcomes(sign(header("x", "1"), value))).as(value).isEqualTo(REJECTED);
      for (String name : List.of("alg", "kid", "crit", "jwk", "x5c", "b64")) {
        assertThat(outcomes(sign(header(name, value), claims("x", "1"))))
            .as("%s: %s", name, value)
            .isIn(SERVED, REJECTED);
      }
      for (String name : List.of("iss", "aud", "sub", "iat", "exp", "nbf", "groups")) {
        assertThat(outcomes(sign(header("x", "1"), claims(name, value))))
            .as("%s: %s", name, value)
            .isIn(SERVED, REJECTED);
      }
    }
  }

  /** Older updates of the JDK overflow the stack when they parse this. */
  @Test
  void deeplyNestedCertificateEndsOnlyItsConnection() throws Exception {
    SSLEngine client = SSLContext.getDefault().createSSLEngine();
    client.setUseClientMode(true);
    // TLS 1.2 sends certificates in plaintext.
    client.setEnabledProtocols(new String[] {"TLSv1.2"});
    ByteBuffer hello = ByteBuffer.allocate(client.getSession().getPacketBufferSize());
    client.wrap(ByteBuffer.allocate(0), hello);
    int bytes = 16_000;
    String record =
        String.format(
                Locale.ROOT, "160303%04x0b%06x%06x%06x", bytes + 10, bytes + 6, bytes + 3, bytes)
            + "3080".repeat(bytes / 2);
    try (Socket socket =
        new Socket(InetAddress.getLoopbackAddress(), config.api().listen().port())) {
      socket.setSoTimeout(30_000);
      socket.getOutputStream().write(hello.array(), 0, hello.position());
      assertThat(socket.getInputStream().read()).as("a handshake record").isEqualTo(0x16);
      socket.getOutputStream().write(HexFormat.of().parseHex(record));
      assertThat(socket.getInputStream().readAllBytes()).isNotEmpty();
    }
    disconnect();
    connect();
    assertThat(outcomes(TOKEN)).isEqualTo(SERVED);
  }

  @Test
  void mutatedCertificatesGetAnAlertThatClientsDoNotRetry(@TempDir Path directory)
      throws Exception {
    X509Certificate valid = PemFiles.certificates(admin.certificate().orElseThrow()).get(0);
    int signedBytes = valid.getTBSCertificate().length;
    List<Integer> ports =
        List.of(
            config.api().listen().port(),
            config.web().listen().orElseThrow().port(),
            config.etcd().listen().orElseThrow().port());
    Path file = directory.resolve("mutated.crt");
    int sent = 0;
    while (sent < TRIES / 4) {
      byte[] bytes = valid.getEncoded();
      // The signed part follows a header of four bytes. Any change to the signature's end breaks it
      // too.
      int at = random.nextInt(8) == 0 ? bytes.length - 1 : 4 + random.nextInt(signedBytes);
      bytes[at] ^= (byte) (1 << random.nextInt(8));
      Files.write(file, bytes);
      try {
        PemFiles.write(file, PemFiles.certificates(file), true);
      } catch (CertificateProblem rejectedByTheClient) {
        continue;
      }
      if (PemFiles.certificates(file).get(0).getPublicKey() instanceof ECPublicKey shown
          && Curve.P_256.equals(Curve.forECParameterSpec(shown.getParams()))) {
        SocketFactory sockets =
            JsonChannel.tls(
                new TlsFiles(admin.authorities(), Optional.of(file), admin.key(), Optional.empty()),
                admin.authorities());
        try (RawHttp http = RawHttp.connect(sockets, ports.get(sent++ % ports.size()))) {
          assertThat(catchThrowable(() -> http.open("/version", Map.of())))
              .as(Files.readString(file))
              .matches(CertificateProblem::isLasting);
        }
      }
    }
  }
}
