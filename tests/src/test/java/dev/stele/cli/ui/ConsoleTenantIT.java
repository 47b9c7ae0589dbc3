// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.ui;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.hash.Hashing;
import com.google.protobuf.ByteString;
import dev.stele.cli.TenantCluster;
import dev.stele.client.Keys;
import dev.stele.client.LeaseOptions;
import dev.stele.client.Operation;
import dev.stele.client.Registration;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.api.text.KeyText;
import dev.stele.server.api.text.Values;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdKeys;
import java.io.IOException;
import java.net.URLEncoder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The console for a tenant with the role of tenants.md, and for its admin. {@code
 * -Dtenant.screenshots=DIR} saves the main steps.
 */
@Tag("integration")
final class ConsoleTenantIT {
  private static final String SEARCH = "[aria-label^=Search]";

  /** Each form of key, and each type of body. */
  private static final List<Sample> SAMPLES =
      List.of(
          new Sample("/acme/%s/host", "db1.example", "db2"),
          new Sample("etcd:/acme/%s/é \\xff", "1", "{"),
          new Sample("stele-etcd/=/=acme/=%s", "a", "b"),
          new Sample("blob/acme/%s", "[1, 2]", "text\n"),
          new Sample("running/acme/%s", "[1]", "[1.0]"),
          new Sample("config/acme/%s", "a: 1\n", "a: 2\n"));

  @AutoClose private static Browser browser;
  @AutoClose private static TenantCluster cluster;

  private record Sample(String key, String first, String second) {}

  @BeforeAll
  static void start() throws Exception {
    browser = new Browser();
    cluster = new TenantCluster();
    cluster.run("kind set blob --type bytes");
    cluster.run("kind set globex-jobs --type bytes");
    cluster.permit("tenant/globex", "etcd /globex/");
    cluster.permit("role/globex", "read tenant:globex\nwrite tenant:globex");
    List.of("acme", "globex", "admin").forEach(role -> token(role, role));
    put("globex-jobs/globex/a", "");
    for (String tenant : List.of("acme", "globex")) {
      put("config/" + tenant + "/prod/database", "host: db1\n");
      put("/" + tenant + "/app/database", "db1");
      put("rollout/" + tenant + "/v2", "");
      Duration hour = Duration.ofHours(1);
      cluster.admin().leases().acquire(tenant + "/leader", LeaseOptions.ttl(hour)).join();
      cluster
          .admin()
          .members()
          .register(Registration.of(tenant + "/a", "h:1").withTtl(hour))
          .join();
    }
    browser.open(cluster.consoleUrl());
  }

  @AfterEach
  void check() {
    browser.assertNoScriptErrors();
  }

  @Test
  void aTenantFindsCreatesEditsAndRestoresWithoutARefusal() throws IOException {
    signIn("acme");
    browser.shows("main", "config/acme/", "etcd:/acme/", "read, write", "of 1,000");
    inspect("home");
    browser.fill("[type=search]", "DATAB");
    browser.click("Search all your keys");
    browser.shows("main", "2 matches", "etcd:/acme/app/database");
    browser.click("config/acme/prod/database");
    browser.shows(".body", "host: db1");
    inspect("search");

    browser.click("New fact");
    browser.press("#new-key", org.openqa.selenium.Keys.END + "cache\n");
    save("size: 1");
    inspect("created");
    browser.click("config/acme/cache");
    browser.click("Edit");
    save("size: 2");
    restoreFirstVersion();
    assertThat(value("config/acme/cache")).contains("size: 1");
    inspect("restored");

    List<String> pages = List.of("Changes", "Facts", "Leases", "Members", "Rollouts", "Tenants");
    assertThat(browser.text("aside nav a").lines()).containsExactlyElementsOf(pages);
    for (String page : pages) {
      browser.click(page);
      browser.shows("h1", page);
      browser.shows("main", "acme/");
      inspect(page);
    }
  }

  @Test
  void aTenantWritesEachFormOfKeyAndTypeOfBody() {
    signIn("acme");
    SAMPLES.forEach(sample -> create(sample.key().formatted("new"), sample.first()));
  }

  @Tag("long")
  @ParameterizedTest
  @ValueSource(strings = {"acme", "admin"})
  void eachActionWorksOnEachFormOfKeyAndTypeOfBody(String caller) {
    signIn(caller);
    for (Sample sample : SAMPLES) {
      String key = sample.key().formatted("by-" + caller);
      create(key, sample.first());
      browser.go("facts");
      browser.fill("[type=search]", key);
      browser.has(1, ".entries a[href*='key=']:only-child");
      open(key);
      browser.click("Edit");
      save(sample.second());
      assertThat(value(key)).as(key).contains(sample.second());
      restoreFirstVersion();
      assertThat(value(key)).as(key).contains(sample.first());
      open(key);
      browser.click("Delete");
      confirm();
      assertThat(value(key)).as(key).isEmpty();
      browser.go("changes?prefix=" + URLEncoder.encode(key, UTF_8));
      browser.shows("tbody", KeyText.shown(KeyText.stored(key)), "Deleted");
    }
  }

  @Test
  void aFileKeepsItsBytes() {
    signIn("acme");
    String file = "{\r\n\t\"a\": 1\r\n}\r\n";
    put("running/acme/file", file);
    open("running/acme/file");
    browser.click("Edit");
    save("{\n \"a\": 2\n}\n");
    assertThat(value("running/acme/file")).contains("{\r\n \"a\": 2\r\n}\r\n");
    restoreFirstVersion();
    assertThat(value("running/acme/file")).contains(file);
  }

  @Test
  void theConsoleAndTheServerTranslateKeysAlike() {
    List<String> keys = new ArrayList<>();
    for (int octet = 0; octet < 256; octet++) {
      keys.add(EtcdKeys.encode(Bytes.wrap(new byte[] {'/', (byte) octet})).toString());
      keys.add(KeyText.storedEtcd("\\x" + HexFormat.of().toHexDigits((byte) octet)));
      keys.add(KeyText.storedEtcd("é" + Character.toString(0x2000 + octet)));
    }
    String map =
        "return arguments[0].map((await import('./lib/keys.js'))[arguments[1]]).join('\\n')";
    assertThat(browser.script(map, keys, "shown").lines())
        .isEqualTo(keys.stream().map(KeyText::shown).toList());
    assertThat(browser.script(map, keys.stream().map(KeyText::shown).toList(), "stored").lines())
        .isEqualTo(keys);
  }

  @Test
  @Tag("long")
  void searchReadsTwentyThousandKeysPageByPage() {
    for (int from = 10_000; from < 30_000; from += 125) {
      Operation[] puts =
          IntStream.range(from, from + 125)
              .mapToObj(i -> Operation.put(Keys.desired("globex/k" + i), DesiredState.replicas(1)))
              .toArray(Operation[]::new);
      cluster.admin().facts().txn().then(puts).commit().join();
    }
    signIn("globex");
    browser.go("facts?prefix=desired/&find=9999");
    browser.shows("main", "2 matches; searched 20,000 keys", "k19999", "k29999");
    browser.fill(SEARCH, "k1");
    browser.shows("main", "200 matches; searched 200 keys so far");
    browser.click("Search further");
    browser.shows(".entries", "k10200", "k10399");
    browser.has(200, ".entries a");
  }

  @Test
  void aDraftSurvivesAnExpiredToken() throws IOException {
    token("brief", "acme");
    put("blob/acme/draft", "old");
    signIn("brief");
    open("blob/acme/draft");
    browser.click("Edit");
    browser.fill("textarea", "unsaved");
    cluster.permit("token/brief", hash("brief") + " until 1");
    browser.shows("main", "Your draft is kept");
    screenshot("expired");

    browser.fill("#token", "globex\n");
    browser.shows("main", "token:globex may not read");
    assertThat(browser.script("return (await import('./lib/draft.js')).resumableDraft()"))
        .isEqualTo("null");
    browser.click("Sign out");
    browser.fill("#token", "acme\n");
    browser.click("Review change");
    confirm();
    assertThat(value("blob/acme/draft")).contains("unsaved");
    assertThat(browser.script("return sessionStorage['stele.draft']")).isEqualTo("null");
  }

  @Test
  void anAdminWritesEtcdRulesAndLearnsWhatADeleteDoes() throws IOException {
    cluster.permit("deny/eve", "token:eve");
    signIn("admin");
    browser.go("facts");
    browser.click("New fact");
    browser.fill("#new-key", "stele-auth/role/app\n");
    save("read etcd:/app/");
    assertThat(value("stele-auth/role/app")).contains("read stele-etcd/=/=app/");
    Map<String, String> warnings =
        Map.of(
            "mode", "will not be enforced",
            "role/app", "role app will lose its rights",
            "grant/token-admin", "token:admin will lose the role admin",
            "token/acme", "token acme will stop working",
            "deny/eve", "token:eve will no longer be blocked",
            "tenant/acme", "its quotas end");
    for (Map.Entry<String, String> warning : warnings.entrySet()) {
      open("stele-auth/" + warning.getKey());
      browser.click("Delete");
      browser.shows("dialog .notice", warning.getValue());
      screenshot("delete-" + warning.getKey().replace('/', '-'));
      browser.click("Cancel");
    }
  }

  private static void signIn(String token) {
    browser.script("sessionStorage.clear(); sessionStorage['stele.token'] = arguments[0]", token);
    browser.open(cluster.consoleUrl());
    browser.script("performance.setResourceTimingBufferSize(100000)");
    browser.shows(".who", "token:" + token);
  }

  /** No request since the sign-in was refused, and the page does not name the other tenant. */
  private static void inspect(String step) throws IOException {
    browser.awaitLoaded();
    screenshot(step);
    assertThat(browser.script("return document.body.innerHTML")).doesNotContain("globex");
    assertThat(browser.text("main")).doesNotContain("permission", "request failed");
    assertThat(
            browser.script(
                "return performance.getEntries().filter(it => it.responseStatus === 403).map(it => it.name)"))
        .isEqualTo("[]");
  }

  private static void screenshot(String name) throws IOException {
    String directory = System.getProperty("tenant.screenshots");
    if (directory != null) {
      browser.screenshot(Path.of(directory, name + ".png"));
    }
  }

  private static void open(String key) {
    browser.go("facts?key=" + URLEncoder.encode(key, UTF_8));
    browser.shows(".detail h2", KeyText.shown(KeyText.stored(key)));
  }

  private static void create(String key, String text) {
    browser.go("facts");
    browser.click("New fact");
    browser.fill("#new-key", key + "\n");
    save(text);
    assertThat(value(key)).as(key).contains(text);
  }

  private static void save(String text) {
    browser.fill("textarea", text);
    browser.click("Review change");
    confirm();
  }

  private static void confirm() {
    browser.click("Confirm");
    browser.shows(".path", "Written by");
  }

  /** Starts on the page of the fact's last change. */
  private static void restoreFirstVersion() {
    browser.press("h2 a", "\n");
    browser.press(".revisions a:last-child", "\n");
    browser.click("Restore this version");
    confirm();
  }

  /** The token's secret is its name. */
  private static void token(String name, String role) {
    cluster.permit("token/" + name, hash(name));
    cluster.permit("grant/token-" + name, "name token:" + name + "\nrole " + role);
  }

  private static String hash(String secret) {
    return "sha256 " + Hashing.sha256().hashString(secret, UTF_8);
  }

  private static void put(String key, String value) {
    String stored = KeyText.stored(key);
    ByteString body = Values.toBody(stored, ByteString.copyFromUtf8(value), "");
    cluster.admin().facts().put(Keys.raw(stored), body.toByteArray()).join();
  }

  private static Optional<String> value(String key) {
    String stored = KeyText.stored(key);
    return cluster
        .admin()
        .facts()
        .get(Keys.raw(stored))
        .join()
        .fact()
        .map(fact -> Values.fromBody(stored, ByteString.copyFrom(fact.body())).toStringUtf8());
  }
}
