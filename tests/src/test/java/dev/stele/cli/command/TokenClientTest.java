// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.cli.CliRun;
import dev.stele.cli.CliRun.Result;
import dev.stele.cli.LiveWatch;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.StoreClientBuilder;
import dev.stele.client.Watch;
import dev.stele.client.WatchState;
import dev.stele.client.error.ForbiddenException;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.testing.FreePorts;
import dev.stele.tls.AccessToken;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Clients and commands that show a token, at a node that enforces permissions. */
@Tag("integration")
final class TokenClientTest {
  private static final FactKey<DesiredState> KEY = Keys.desired("a");
  private static final String FIRST = "stele_" + "a".repeat(43);
  private static final String SECOND = "stele_" + "b".repeat(43);

  /** Paces the load while a test waits for time to pass. */
  private static final long PAUSE_MILLIS = 200;

  @TempDir private static Path folder;
  private static StoreServer node;
  private static StoreClient admin;
  private static String endpoint;

  private final CliRun cli = new CliRun();

  /** The revision of the last event of the watch. */
  private final AtomicLong heard = new AtomicLong();

  @BeforeAll
  static void start() throws InterruptedException {
    CliRun cli = new CliRun();
    for (String command : List.of("ca --cluster stele", "node n0 --host 127.0.0.1")) {
      List<String> words = new ArrayList<>(List.of("cert", "--dir", folder.toString()));
      words.addAll(1, List.of(command.split(" ", -1)));
      assertThat(cli.run(words.toArray(String[]::new)).code()).isZero();
    }
    node =
        StoreServer.start(
            StoreConfig.builder()
                .dataDir(folder.resolve("data"))
                .ports(FreePorts.findRow(3))
                .set("tls.mode", "require")
                .set("tls.cert", file("n0.crt").toString())
                .set("tls.key", file("n0.key").toString())
                .set("tls.ca", file("ca.crt").toString())
                .build());
    assertThat(node.awaitReady(Duration.ofSeconds(60))).isTrue();
    endpoint = node.apiAddress().toString();
    admin = client().tls(file("ca.crt"), file("n0.crt"), file("n0.key")).build();
    permit("grant/ci", "name token:ci\nrole admin");
    permit("mode", "enforce");
  }

  @AfterAll
  static void stop() {
    admin.close();
    node.close();
  }

  private static Path file(String name) {
    return folder.resolve(name);
  }

  private static StoreClientBuilder client() {
    return StoreClient.builder()
        .endpoints(endpoint)
        .requestTimeout(Duration.ofSeconds(60))
        .connectTimeout(Duration.ofSeconds(60));
  }

  private static void permit(String name, String body) {
    admin.facts().put(Keys.raw("stele-auth/" + name), body.getBytes(StandardCharsets.UTF_8)).join();
  }

  private static String hash(String token) {
    return "sha256 " + AccessToken.of(token).orElseThrow().sha256();
  }

  private Result get(String... options) {
    List<String> words = new ArrayList<>(List.of("list", "desired/", "--timeout=60s"));
    words.addAll(List.of(options));
    return cli.run(words.toArray(String[]::new));
  }

  @Test
  void commandsShowTheTokenInAFile() throws Exception {
    permit("token/ci", hash(FIRST));
    String ca = file("ca.crt").toString();
    String token = Files.writeString(file("ci.token"), FIRST + "\r\n").toString();
    assertThat(get("--endpoints", endpoint, "--ca", ca).err()).contains("anonymous may not");
    assertThat(get("--endpoints", endpoint, "--ca", ca, "--token-file", token).err()).isEmpty();

    cli.environment.put("HOME", folder.toString());
    cli.run("context", "add", "ci", "--endpoints", endpoint, "--ca", ca, "--token-file", token);
    assertThat(get("--context", "ci").err()).isEmpty();

    cli.environment.putAll(
        Map.of("STELE_ENDPOINTS", endpoint, "STELE_CA", ca, "STELE_TOKEN_FILE", token));
    assertThat(get().err()).isEmpty();
    Files.writeString(file("ci.token"), SECOND);
    assertThat(get().err()).contains("the token is not valid").doesNotContain(SECOND);
    Files.writeString(file("ci.token"), "two lines\n" + SECOND);
    assertThat(get().err()).contains("ci.token must contain a token").doesNotContain(SECOND);
    cli.environment.remove("STELE_CA");
    assertThat(get().err()).contains("STELE_CA is required");
  }

  @Test
  void aTokenIsNeverSentWithoutTls() {
    assertThatThrownBy(() -> client().token(FIRST).build())
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("requires TLS");
    assertThatThrownBy(() -> client().token("a\nb"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageNotContaining("a\nb");
  }

  @Test
  void aTokenIsReplacedUnderLoadWithoutAnError() throws Exception {
    permit("token/ci", hash(FIRST) + "\n" + hash(SECOND));
    Path token = Files.writeString(file("load.token"), FIRST);
    try (StoreClient busy = client().tls(file("ca.crt")).tokenFile(token).build();
        Watch watch = watch(busy)) {
      put(busy, 1_000);
      Files.writeString(token, SECOND);
      long until = System.nanoTime() + Duration.ofSeconds(12).toNanos();
      while (System.nanoTime() < until) {
        put(busy, 100);
        Thread.sleep(PAUSE_MILLIS);
      }
      permit("token/ci", hash(SECOND));
      put(busy, 1_000);
      assertHearsTheNextWrite(busy, watch);

      permit("token/ci", hash(FIRST));
      assertThatThrownBy(() -> put(busy, 1)).hasCauseInstanceOf(ForbiddenException.class);
    }
  }

  /** The client rereads the file every ten seconds, so it has not done so when its streams end. */
  @Test
  void aTokenMayBeReplacedJustBeforeItExpires() throws Exception {
    permit("token/ci", hash(FIRST) + "\n" + hash(SECOND));
    Path token = Files.writeString(file("late.token"), FIRST);
    try (StoreClient client = client().tls(file("ca.crt")).tokenFile(token).build();
        Watch watch = watch(client)) {
      assertHearsTheNextWrite(client, watch);
      Files.writeString(token, SECOND);
      long soon = System.currentTimeMillis() + 2_000;
      permit("token/ci", hash(FIRST) + " until " + soon + "\n" + hash(SECOND));
      // Writes follow each other without a gap while the token expires.
      while (System.currentTimeMillis() < soon + 500) {
        put(client, 1);
      }
      assertHearsTheNextWrite(client, watch);
    }
  }

  private Watch watch(StoreClient client) {
    return LiveWatch.of(
        client.watch(Selector.key(KEY)).start(batch -> heard.set(batch.revision())));
  }

  private void assertHearsTheNextWrite(StoreClient client, Watch watch) {
    long written = client.facts().put(KEY, DesiredState.replicas(1)).join().modRevision();
    await().until(() -> heard.get() >= written && watch.state() == WatchState.LIVE);
  }

  /** Many at a time, which share a stream. */
  private static void put(StoreClient client, int times) {
    List<CompletableFuture<?>> puts = new ArrayList<>();
    for (int i = 0; i < times; i++) {
      puts.add(client.facts().put(KEY, DesiredState.replicas(1)));
    }
    puts.forEach(CompletableFuture::join);
  }
}
