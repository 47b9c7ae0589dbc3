// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.tls.CertificateIssuer.Issued;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.TrustManager;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class TlsContextTest {
  private static final Clock NOW = Clock.systemUTC();

  @TempDir private Path folder;
  private TestAuthority prod;
  private TlsContext n0;

  @BeforeEach
  void make() throws Exception {
    prod = new TestAuthority(folder, "prod");
    n0 = TlsContext.ofNode(prod.node("n0"), "prod", "n0", NOW);
  }

  @Test
  void aNodeKnowsClientsAndNodesByTheirCertificates() throws Exception {
    SSLEngine called = n0.serverEngine("h2");
    connect(client(prod.client("alice"), "127.0.0.1"), called);
    assertThat(n0.peer(called.getSession()).orElseThrow().name())
        .isEqualTo(new CertificateName("spiffe://prod/client/alice"));
    assertThat(n0.peer(called.getSession()).orElseThrow().node()).isEmpty();
    TlsContext n1 = TlsContext.ofNode(prod.node("n1"), "prod", "n1", NOW);
    called = n0.serverEngine();
    connect(n1.engineTo("n0"), called);
    assertThat(n0.peer(called.getSession()).orElseThrow().node()).contains("n1");
    assertThat(called.getSession().getProtocol()).isEqualTo("TLSv1.3");
  }

  @Test
  void clientKeepsItsCertificateAndReportsAFailedReloadOnce() throws Exception {
    TlsFiles files = prod.client("alice");
    TlsContext alice = TlsContext.ofClient(files);
    Files.delete(files.key().orElseThrow());

    assertThat(alice.refresh()).isFalse();
    assertThat(alice.takeReloadFailure().orElseThrow()).contains("there is no file");
    assertThat(alice.refresh()).isFalse();
    assertThat(alice.takeReloadFailure()).isEmpty();
    assertThat(alice.generation()).isZero();
  }

  @Test
  void aClientNeedsNoCertificate() throws Exception {
    SSLEngine called = n0.serverEngine();
    connect(client(anonymous(prod), "a.test"), called);
    assertThat(n0.peer(called.getSession())).isEmpty();
  }

  @Test
  void tls12RequiresForwardSecretGcmSuites() throws Exception {
    SSLEngine caller = client(anonymous(prod), "a.test");
    caller.setEnabledProtocols(new String[] {"TLSv1.2"});
    connect(caller, n0.serverEngine());
    assertThat(caller.getSession().getCipherSuite()).startsWith("TLS_ECDHE_").contains("_GCM_");
    SSLEngine weak = client(anonymous(prod), "a.test");
    weak.setEnabledProtocols(new String[] {"TLSv1.2"});
    weak.setEnabledCipherSuites(new String[] {"TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256"});
    assertThatThrownBy(() -> connect(weak, n0.serverEngine())).isInstanceOf(SSLException.class);
  }

  @Test
  void reportsHostnameMismatch() throws IOException {
    assertRefused(
        client(anonymous(prod), "10.0.0.9"), n0, "10.0.0.9 presents", "a.test, 127.0.0.1");
  }

  @Test
  void reportsUnknownCa() throws Exception {
    TestAuthority test = new TestAuthority(folder, "test");
    assertRefused(client(anonymous(test), "a.test"), n0, "issued by \"CN=prod CA", "\"CN=test CA");
    assertRefused(client(test.client("eve"), "a.test", prod), n0, "spiffe://test/client/eve");
  }

  @Test
  void clientOrOtherNodeCannotImpersonateANode() throws Exception {
    TlsContext n1 = TlsContext.ofNode(prod.node("n1"), "prod", "n1", NOW);
    assertRefused(n1.engineTo("n2"), n0, "is for spiffe://prod/node/n0", "spiffe://prod/node/n2");
    TlsFiles alice = prod.client("alice");
    assertThatThrownBy(() -> TlsContext.ofNode(alice, "prod", "n0", NOW))
        .isInstanceOf(CertificateProblem.class);
    assertThatThrownBy(() -> TlsContext.ofNode(prod.node("n1"), "prod", "n0", NOW))
        .hasMessage(
            "the certificate is for spiffe://prod/node/n1, but must be for"
                + " spiffe://prod/node/n0");
  }

  @Test
  void clientCaCannotIssueNodeCertificates() throws Exception {
    TestAuthority people = new TestAuthority(folder, "people");
    TlsFiles own = prod.node("n0");
    TlsFiles both =
        new TlsFiles(
            own.authorities(), own.certificate(), own.key(), Optional.of(people.authorities()));
    TlsContext node = TlsContext.ofNode(both, "prod", "n0", NOW);
    connect(client(people.client("bob"), "a.test", prod), node.serverEngine());
    Issued posing =
        people.issuer.node(
            CertificateName.node("prod", "n1"), List.of(), Instant.now(), TestAuthority.YEAR);
    assertRefused(
        client(people.files("n1", posing), "a.test", prod), node, "spiffe://prod/node/n1");
  }

  @Test
  void reportsExpiredCertificateWithItsExpiryTime() throws IOException {
    Instant before = Instant.now().minus(Duration.ofDays(3));
    TlsFiles old = prod.node("n0", before, Duration.ofDays(1));
    assertThatThrownBy(() -> TlsContext.ofNode(old, "prod", "n0", NOW))
        .hasMessageMatching(
            "the certificate of spiffe://prod/node/n0 expired at .*; this machine's time is .*");
  }

  @Test
  void detectsCertificateExpiryAtRuntime() throws Exception {
    AtomicReference<Instant> now = new AtomicReference<>(Instant.now());
    Clock clock = new MovedClock(now);
    TlsContext node = TlsContext.ofNode(prod.node("n0"), "prod", "n0", clock);
    assertThat(node.expired()).isEmpty();
    now.set(now.get().plus(TestAuthority.YEAR).plusSeconds(1));
    assertThat(node.expired().orElseThrow()).contains("spiffe://prod/node/n0 expired at");
  }

  @Test
  void reportsMismatchedFiles() throws IOException {
    TlsFiles n0Files = prod.node("n0");
    TlsFiles n1Files = prod.node("n1");
    TlsFiles mixed =
        new TlsFiles(prod.authorities(), n0Files.certificate(), n1Files.key(), Optional.empty());
    assertThatThrownBy(() -> TlsContext.ofNode(mixed, "prod", "n0", NOW))
        .hasMessageContainingAll("prod-n1.key does not match the certificate in", "prod-n0.crt");
    Path none = folder.resolve("none.crt");
    TlsFiles missing = new TlsFiles(none, Optional.empty(), Optional.empty(), Optional.empty());
    assertThatThrownBy(() -> TlsContext.ofClient(missing)).hasMessage("there is no file " + none);
    Files.writeString(none, "-----BEGIN EC PRIVATE KEY-----\nAAAA\n-----END EC PRIVATE KEY-----\n");
    assertThatThrownBy(() -> PemFiles.key(none)).hasMessageContaining("it is damaged");
  }

  @Test
  void reloadsFilesOnceTheyMatch() throws Exception {
    assertThat(n0.refresh()).isFalse();
    Path key = prod.node("n0").key().orElseThrow();
    assertThat(n0.refresh()).isTrue();
    byte[] whole = Files.readAllBytes(key);
    Files.writeString(key, "half");
    assertThat(n0.refresh()).isFalse();
    assertThat(n0.alarm().orElseThrow()).contains("old certificates stay", "prod-n0.key");
    connect(client(anonymous(prod), "a.test"), n0.serverEngine());
    Files.write(key, whole);
    n0.refresh();
    assertThat(n0.alarm()).isEmpty();
    prod.node("n0", Instant.now().minus(Duration.ofDays(77)), Duration.ofDays(90));
    assertThat(n0.refresh()).isTrue();
    assertThat(n0.alarm().orElseThrow()).contains("spiffe://prod/node/n0 expires at");
  }

  @ParameterizedTest
  @CsvSource({"P365D, P14D", "P90D, P14D", "P7D, PT42H15M", "PT23H, PT6H"})
  void theAlarmThresholdFollowsTheLifetime(Duration life, Duration threshold) throws Exception {
    Instant start = Instant.now();
    AtomicReference<Instant> now = new AtomicReference<>(start);
    TlsContext node =
        TlsContext.ofNode(prod.node("n0", start, life), "prod", "n0", new MovedClock(now));
    assertThat(node.alarm()).isEmpty();
    now.set(start.plus(life).minus(threshold).minusSeconds(60));
    assertThat(node.alarm()).isEmpty();
    now.set(now.get().plusSeconds(120));
    assertThat(node.alarm().orElseThrow()).contains("expires at");
  }

  @ParameterizedTest
  @CsvSource({
    "stele_n0_1, stele_n0_1, true",
    "Stele_N0.test, stele_n0.test, true",
    "n_0.prod.test, *.prod.test, true",
    "n0.test., n0.test, true",
    "stele_n0_1, stele_n1_1, false",
    "a.n_0.prod.test, *.prod.test, false",
    "n_0.test, *.test, false"
  })
  void unusualHostNamesAreMatchedLikeOthers(String called, String certified, boolean accepted)
      throws Exception {
    Issued issued =
        prod.issuer.node(
            CertificateName.node("prod", "n1"),
            List.of(certified),
            Instant.now(),
            TestAuthority.YEAR);
    TlsContext node = TlsContext.ofNode(prod.files("n1", issued), "prod", "n1", NOW);
    if (accepted) {
      connect(client(anonymous(prod), called), node.serverEngine());
    } else {
      assertRefused(client(anonymous(prod), called), node, "presents a certificate for");
    }
  }

  @ParameterizedTest
  @CsvSource({
    "Received fatal alert: certificate_unknown, true",
    "(certificate_unknown) Received fatal alert: certificate_unknown, true",
    "(handshake_failure) Received fatal alert: handshake_failure, true",
    "Unsupported or unrecognized SSL message, true",
    "(bad_record_mac) Received fatal alert: bad_record_mac, false",
    "Connection reset, false"
  })
  void onlyARejectedHandshakeIsPermanentOnEachJdk(String message, boolean lasting) {
    assertThat(CertificateProblem.isLasting(new SSLException(message))).isEqualTo(lasting);
  }

  @Test
  @DisabledOnOs(value = OS.WINDOWS, disabledReason = "needs POSIX permissions")
  void warnsAboutWorldReadableKey() throws Exception {
    assertThat(n0.warning()).isEmpty();
    Path key = folder.resolve("prod-n0.key");
    Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-r--r--"));
    assertThat(n0.warning().orElseThrow()).contains("chmod 600");
  }

  private static TlsFiles anonymous(TestAuthority authority) {
    return new TlsFiles(
        authority.authorities(), Optional.empty(), Optional.empty(), Optional.empty());
  }

  /** A client that trusts the nodes of {@code authority}. */
  private static SSLEngine client(TlsFiles files, String host, TestAuthority authority)
      throws IOException {
    return client(
        new TlsFiles(authority.authorities(), files.certificate(), files.key(), Optional.empty()),
        host);
  }

  /** A client as gRPC makes it. */
  static SSLEngine client(TlsFiles files, String host) throws IOException {
    try {
      TlsContext own = TlsContext.ofClient(files);
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(
          new KeyManager[] {own.keys()}, new TrustManager[] {own.servers()}, new SecureRandom());
      SSLEngine engine = context.createSSLEngine(host, 7400);
      engine.setUseClientMode(true);
      SSLParameters parameters = engine.getSSLParameters();
      parameters.setEndpointIdentificationAlgorithm("HTTPS");
      engine.setSSLParameters(parameters);
      return engine;
    } catch (java.security.GeneralSecurityException e) {
      throw new IOException(e);
    }
  }

  private static void assertRefused(SSLEngine caller, TlsContext node, String... words) {
    assertThatThrownBy(() -> connect(caller, node.serverEngine()))
        .satisfies(failure ->
            assertThat(CertificateProblem.behind(failure).orElseThrow())
                .hasMessageContainingAll(words));
  }

  /** Lets both ends speak until they can send data, and sends a byte, as an answer does. */
  static void connect(SSLEngine caller, SSLEngine called) throws SSLException {
    ByteBuffer toCalled = ByteBuffer.allocate(1 << 17);
    ByteBuffer toCaller = ByteBuffer.allocate(1 << 17);
    caller.beginHandshake();
    called.beginHandshake();
    for (int step = 0; step < 50; step++) {
      step(caller, toCaller, toCalled);
      step(called, toCalled, toCaller);
    }
    assertThat(called.getHandshakeStatus()).isEqualTo(HandshakeStatus.NOT_HANDSHAKING);
    assertThat(caller.getHandshakeStatus()).isEqualTo(HandshakeStatus.NOT_HANDSHAKING);
  }

  private static void step(SSLEngine engine, ByteBuffer in, ByteBuffer out) throws SSLException {
    Runnable task = engine.getDelegatedTask();
    while (task != null) {
      task.run();
      task = engine.getDelegatedTask();
    }
    if (engine.getHandshakeStatus() == HandshakeStatus.NEED_WRAP) {
      engine.wrap(ByteBuffer.allocate(0), out);
    } else {
      in.flip();
      engine.unwrap(in, ByteBuffer.allocate(1 << 16));
      in.compact();
    }
  }

  /** Shows the time that a test sets. */
  static final class MovedClock extends Clock {
    private final AtomicReference<Instant> now;

    MovedClock(AtomicReference<Instant> now) {
      this.now = now;
    }

    @Override
    public Instant instant() {
      return now.get();
    }

    @Override
    public ZoneId getZone() {
      return ZoneOffset.UTC;
    }

    @Override
    public Clock withZone(ZoneId zone) {
      return this;
    }
  }
}
