// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import javax.net.ssl.SSLEngine;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Each kind of connection, with a certificate of the second CA in the trust file. */
final class TrustMonitorTest {
  private static final List<String> ALL = List.of("inbound", "outbound", "etcd", "etcd only");
  private static final Duration LIFE = Duration.ofDays(30);

  private final AtomicReference<Instant> now = new AtomicReference<>(Instant.now());
  private final List<String> closed = new ArrayList<>();
  private final List<Runnable> ends = new ArrayList<>();
  private Path trusted;
  private String first;
  private String second;
  private TlsContext node;
  private EtcdTls etcd;
  private EtcdTls etcdOnly;

  @BeforeEach
  void connect(@TempDir Path folder) throws Exception {
    TestAuthority old = new TestAuthority(folder, "prod");
    trusted = old.authorities();
    second = Files.readString(trusted);
    TlsFiles own = new TestAuthority(folder, "prod").node("n0");
    first = Files.readString(trusted);
    Files.writeString(trusted, first + second);

    Clock clock = new TlsContextTest.MovedClock(now);
    node = TlsContext.ofNode(own, "prod", "n0", clock);
    Optional<EtcdTls.Identity> identity =
        Optional.of(new EtcdTls.Identity(own.certificate().orElseThrow(), own.key().orElseThrow()));
    etcd = new EtcdTls(Optional.of(node), identity, Optional.empty(), TlsPolicy.DEFAULT, clock);
    etcdOnly =
        new EtcdTls(Optional.empty(), identity, Optional.of(trusted), TlsPolicy.DEFAULT, clock);
    TlsContext other = TlsContext.ofNode(old.node("n1", now.get(), LIFE), "prod", "n1", clock);
    accept("inbound", node, other);
    accept("etcd", etcd, other);
    accept("etcd only", etcdOnly, other);
    accept("of the first CA", node, node);
    SSLEngine outbound = node.engineTo("n1");
    TlsContextTest.connect(outbound, other.serverEngine());
    ends.add(node.monitor(outbound, why -> closed.add("outbound")));
  }

  private void accept(String name, ServerTls listener, TlsContext caller) throws Exception {
    SSLEngine engine = listener.serverEngine();
    TlsContextTest.connect(caller.engineTo("n0"), engine);
    ends.add(listener.monitor(engine, why -> closed.add(name)));
  }

  private void refreshAfter(Duration time) {
    now.set(now.get().plus(time));
    node.refresh();
    etcd.refresh();
    etcdOnly.refresh();
  }

  private void trust(String content, int reloads) throws Exception {
    Files.writeString(trusted, content);
    for (int i = 0; i < reloads; i++) {
      refreshAfter(TlsContext.REFRESH_EVERY);
    }
  }

  @Test
  void removedCaLosesItsConnectionsOnceAReloadConfirmsIt() throws Exception {
    for (int i = 0; i < 2; i++) {
      trust(first + second, 1);
      trust(first, 1);
      refreshAfter(Duration.ofSeconds(1));
    }
    assertThat(closed).isEmpty();
    trust(first, 1);
    assertThat(closed).containsExactlyInAnyOrderElementsOf(ALL);
  }

  @Test
  void missingOrTruncatedFileClosesNothing() throws Exception {
    Files.delete(trusted);
    refreshAfter(Duration.ofHours(1));
    trust("", 2);
    trust(first + second.substring(0, 100), 2);
    assertThat(closed).isEmpty();
    assertThat(node.alarm().orElseThrow()).contains("ends in the middle");
    assertThat(etcdOnly.alarm().orElseThrow()).contains("ends in the middle");
    for (int length = 0; length <= second.length(); length++) {
      Files.writeString(trusted, first + second.substring(0, length));
      assertThat(PemFiles.isTruncated(PemFiles.read(trusted)))
          .isEqualTo(length > 0 && length < second.strip().length());
    }
  }

  @Test
  void expiredCertificateLosesItsOpenConnections() {
    ends.get(0).run();
    refreshAfter(LIFE.minusMinutes(1));
    assertThat(closed).isEmpty();
    refreshAfter(Duration.ofMinutes(2));
    assertThat(closed).containsExactlyInAnyOrder("outbound", "etcd", "etcd only");
  }
}
