// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.ui;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.Keys;
import dev.stele.client.Operation;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.testing.LocalCluster;
import dev.stele.tls.TlsFiles;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The console against clusters that fail, enforce permissions, or are large. */
@Tag("integration")
final class ConsoleClustersIT {
  @AutoClose private static Browser browser;

  @BeforeAll
  static void start() {
    browser = new Browser();
  }

  @AfterEach
  void leave() {
    browser.open("about:blank");
    browser.assertNoScriptErrors();
  }

  @Test
  void keepsWorkingWhileNodesFail() throws Exception {
    try (WebCluster cluster = WebCluster.start()) {
      LocalCluster nodes = cluster.nodes();
      int leader = nodes.awaitLeader(Browser.MAX_WAIT);
      int own = (leader + 1) % 3;
      long first = cluster.desire("web", 3);
      cluster.desire("web", 4);
      browser.open(cluster.url(own, "cluster"));
      browser.shows("main", "3 of 3 voters healthy", "1 node", "lag 0", "Live");

      nodes.kill(leader);
      browser.shows("main", "2 of 3 voters healthy", "0 nodes", "Next step:");
      browser.shows(".node.bad", "n" + leader, "Unreachable");

      nodes.kill((leader + 2) % 3);
      browser.shows(".tiles", "No quorum");
      browser.open(cluster.url(own, "facts?key=desired/web"));
      browser.shows("main", "cannot reach a quorum", "s old", "\"replicas\": 4");
      browser.fill("#revision", first + "\n");
      browser.shows(".body", "\"replicas\": 3");
      browser.go("changes");
      browser.has(2, "tbody tr");

      nodes.kill(own);
      browser.shows(
          "main", "Lost the connection to n" + own, "The data below is up to", "desired/web");
      nodes.restart(own);
      nodes.restart(leader);
      assertThat(nodes.awaitReady(Browser.MAX_WAIT)).isTrue();
      cluster.desire("recovered", 1);
      browser.shows("main", "Live", "desired/recovered");
      browser.has(3, "tbody tr");
    }
  }

  @Test
  void aCallerHasOnlyItsOwnRights() throws Exception {
    try (LocalCluster nodes =
            LocalCluster.start(
                3,
                Map.of(
                    "web.listen",
                    LocalCluster.FREE_PORT,
                    "tls.mode",
                    "require",
                    "cluster.auth",
                    "enforce"));
        StoreClient admin = connect(nodes, nodes.admin("alice"))) {
      admin.facts().put(Keys.desired("web"), DesiredState.replicas(3)).join();
      permit(admin, "role/viewer", "read desired/\nread stele-etcd/=/=service/");
      String reader = token(admin, "reader", "viewer");
      browser.open("https://" + nodes.webEndpoints().get(0) + "/ui/#/facts?key=desired/web");
      browser.fill("#token", "wrong\n");
      browser.shows("main", "Sign-in failed");
      browser.fill("#token", reader + "\n");
      browser.shows("body", "token:reader", "alice", "\"replicas\": 3");
      browser.has(2, "button:disabled[title='token:reader may not write desired/web']");
      browser.has(1, "button:disabled[title='token:reader may not write any key']");
      assertThat(browser.text("aside nav a")).isEqualTo("Changes\nFacts");
      browser.go("cluster");
      browser.shows("main", "nothing that your roles can read");
      browser.go("facts?key=config/web");
      browser.shows("main", "You do not have permission");
      browser.go("changes?prefix=desired/");
      browser.shows("tbody", "desired/web");

      browser.go("access");
      browser.click("Sign out");
      browser.fill("#token", token(admin, "root", "admin") + "\n");
      browser.shows(
          "main",
          "Permissions are enforced",
          "token:reader",
          "read desired/",
          "read etcd:/service/");
      browser.fill("[type=search]", "alice");
      Browser.eventually(
          () -> assertThat(browser.text("main")).contains("Everything").doesNotContain("viewer"));

      browser.go("tenants");
      browser.shows("main", "No tenants");
      permit(admin, "tenant/web", "etcd /web/\nlimit facts 1\nlimit writes 50");
      browser.shows("tbody", "/web/", "Full", "1 of 1", "50 writes/s");
    }
  }

  @Test
  @Tag("long")
  void aHundredThousandFactsCostOnePage() throws Exception {
    try (WebCluster cluster = WebCluster.start()) {
      fill(cluster.store(), 100_000);
      for (String visit : List.of("first", "second", "third")) {
        browser.open(cluster.url(0, "facts?prefix=desired/big/"));
        String millis =
            browser.script(
                """
                while (!document.querySelector('.entries a')) await new Promise(requestAnimationFrame);
                await new Promise(requestAnimationFrame);
                return Math.round(performance.now());
                """);
        System.out.println(
            "facts page with 100,000 facts, " + visit + " visit: usable after " + millis + " ms");
      }
      browser.has(200, ".entries a");
      assertThat(browser.count("*")).isLessThan(2_000);
      assertThat(
              browser.script(
                  """
                  return performance.getEntriesByType('resource').filter(it => it.name.includes('/v1/facts/'))
                      .reduce((sum, it) => sum + it.decodedBodySize, 0);
                  """))
          .asInt()
          .as("bytes of facts")
          .isBetween(1, 100_000);
      browser.click("Next page");
      browser.shows(".entries", "k100200", "k100399");
      browser.fill("[type=search]", "desired/big/k19999");
      browser.has(10, ".entries a");
      browser.go("facts?find=199999");
      browser.shows("main", "0 matches; searched 50,000 keys so far");
      browser.click("Search further");
      browser.shows(".entries", "desired/big/k199999");
      for (String page : Browser.PAGES) {
        browser.go(page);
        browser.awaitLoaded();
        assertThat(browser.count("*")).as(page).isLessThan(3_000);
      }
      browser.go("changes");
      browser.shows("main", "The newest 100 of 5,000 changes");
    }
  }

  @Test
  @Tag("long")
  void everyPageOpensOnAnEmptyStoreAfterCompactionAndWithoutAQuorum() throws Exception {
    try (WebCluster cluster = WebCluster.start()) {
      browser.open(cluster.url(0, "facts"));
      browser.shows("main", "No facts");
      visitEveryPage();

      long first = cluster.desire("web", 1);
      long floor = cluster.desire("web", 2);
      cluster.desire("web", 3);
      cluster.call("maintenance/compact", "{\"revision\":" + floor + "}");
      browser.open(cluster.url(0, "changes"));
      browser.has(1, "tbody tr");
      browser.go("changes?at=" + first);
      browser.shows("main", "This revision has been compacted");
      browser.go("facts?key=desired/web&at=" + first);
      browser.click("Go to the oldest revision");
      browser.shows(".body", "\"replicas\": 2");

      cluster.nodes().kill(1);
      cluster.nodes().kill(2);
      browser.shows("#status", "No quorum");
      visitEveryPage();
      browser.go("change?key=desired/web&revision=" + floor);
      browser.shows(".path", "\"replicas\": 2", "1 of 3 nodes", "Unavailable without a");
    }
  }

  private static void visitEveryPage() {
    for (String page : Browser.PAGES) {
      browser.go(page);
      browser.awaitLoaded();
      assertThat(browser.text("main")).doesNotContain("The request failed", "Unavailable without");
    }
  }

  private static void fill(StoreClient store, int facts) {
    // Equally long numbers sort in order.
    for (int from = facts; from < 2 * facts; from += 125) {
      Operation[] puts =
          IntStream.range(from, from + 125)
              .mapToObj(i -> Operation.put(Keys.desired("big/k" + i), DesiredState.replicas(1)))
              .toArray(Operation[]::new);
      store.facts().txn().then(puts).commit().join();
    }
  }

  private static StoreClient connect(LocalCluster nodes, TlsFiles files) {
    return StoreClient.builder()
        .endpoints(String.join(",", nodes.endpoints()))
        .requestTimeout(Browser.MAX_WAIT)
        .tls(files.authorities(), files.certificate().orElseThrow(), files.key().orElseThrow())
        .build();
  }

  private static String token(StoreClient admin, String name, String role) throws Exception {
    String secret = "secret-of-" + name;
    byte[] hash = MessageDigest.getInstance("SHA-256").digest(secret.getBytes(UTF_8));
    permit(admin, "token/" + name, "sha256 " + HexFormat.of().formatHex(hash));
    permit(admin, "grant/" + name, "name token:" + name + "\nrole " + role);
    return secret;
  }

  private static void permit(StoreClient admin, String name, String body) {
    admin.facts().put(Keys.raw("stele-auth/" + name), body.getBytes(UTF_8)).join();
  }
}
