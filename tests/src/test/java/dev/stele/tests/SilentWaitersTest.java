// SPDX-License-Identifier: Apache-2.0
package dev.stele.tests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.client.LeaseGrant;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseRef;
import dev.stele.client.StoreClient;
import dev.stele.server.testing.ClientLink;
import dev.stele.server.testing.StoreExtension;
import dev.stele.tls.TlsFiles;
import java.io.IOException;
import java.io.InputStream;
import java.net.Proxy;
import java.net.URI;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Silent waiters leave a lease's queue together, and live ones stay. */
@Tag("integration")
final class SilentWaitersTest {
  private static final Duration SOON = Duration.ofSeconds(30);
  private static final LeaseOptions HOUR = LeaseOptions.ttl(Duration.ofHours(1));
  private static final LeaseOptions WAITING =
      LeaseOptions.ttl(Duration.ofSeconds(2)).waitingUpTo(Duration.ofHours(1));

  @RegisterExtension static final StoreExtension STORE = StoreExtension.nodes(1).secure().build();

  @Test
  void leaseGoesStraightToTheFirstLiveWaiter() throws Exception {
    ClientLink zone = STORE.link("zone");
    try (StoreClient live = connect(STORE.endpoints(), STORE.admin("live"));
        StoreClient silent = connect(zone.endpoints(), STORE.admin("silent"))) {
      LeaseRef held = live.leases().grant("x", HOUR).join().lease();
      for (int i = 0; i < 10; i++) {
        assertThat(silent.leases().grant("x", WAITING)).isNotDone();
      }
      awaitWaiters(live, 10);
      CompletableFuture<LeaseGrant> next = live.leases().grant("x", WAITING);
      awaitWaiters(live, 11);
      await().atMost(SOON).until(() -> refreshes() > 0);
      assertThat(metrics()).doesNotContain("outcome=\"OUTCOME_UNKNOWN\"");

      zone.cut();
      awaitWaiters(live, 1);
      long released = live.leases().release(held).join().revision();
      assertThat(next.join().lease().token()).isEqualTo(released + 1);
      zone.heal();
    }
  }

  @Test
  void refreshesCountAgainstNoQuota() throws Exception {
    TlsFiles files = STORE.client("limited", "write lease/");
    try (StoreClient holder = connect(STORE.endpoints(), STORE.admin("holder"));
        StoreClient waiter = connect(STORE.endpoints(), files)) {
      LeaseRef held = holder.leases().grant("y", HOUR).join().lease();
      String grant =
          "name " + waiter.cluster().whoAmI().join().name() + "\nlimit writes 1\nlimit leases 1";
      STORE.cluster().node(0).putPermission("grant/small", grant, SOON).join();
      double before = refreshes();
      CompletableFuture<LeaseGrant> next = waiter.leases().grant("y", WAITING);
      await().atMost(SOON).until(() -> refreshes() >= before + 6);
      holder.leases().release(held).join();
      assertThat(next).succeedsWithin(SOON);
      assertThat(metrics()).doesNotContain("outcome=\"OVER_BUDGET\"", "outcome=\"LIMIT_REACHED\"");
    }
  }

  private static StoreClient connect(String endpoints, TlsFiles files) {
    return StoreClient.builder()
        .endpoints(endpoints)
        .tls(files.authorities(), files.certificate().orElseThrow(), files.key().orElseThrow())
        .build();
  }

  private static double refreshes() throws IOException {
    return metrics()
        .lines()
        .filter(line -> line.matches("stele_api_requests_seconds_count.*REPLACED.*"))
        .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' '))))
        .sum();
  }

  private static void awaitWaiters(StoreClient store, int count) {
    await()
        .atMost(SOON)
        .until(() -> store.leases().get("x").join().orElseThrow().waiters() == count);
  }

  private static String metrics() throws IOException {
    URI page = URI.create("http://" + STORE.cluster().node(0).httpAddress() + "/metrics");
    try (InputStream body = page.toURL().openConnection(Proxy.NO_PROXY).getInputStream()) {
      return new String(body.readAllBytes(), UTF_8);
    }
  }
}
