// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static dev.stele.client.internal.FakeWatches.delete;
import static dev.stele.client.internal.FakeWatches.fact;
import static dev.stele.client.internal.FakeWatches.put;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.client.rollout.LiveConfig;
import dev.stele.client.rollout.LiveConfigBuilder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/** A program has the last settings that it could use, whatever is delivered. */
final class LiveConfigTest {
  private static final FactKey<ConfigDocument> KEY = Keys.config("app/all");

  @TempDir private Path directory;

  private final FakeCluster cluster = new FakeCluster();
  private final List<Integer> applied = new ArrayList<>();
  private int broken = -1;

  @AfterEach
  void close() {
    cluster.close();
  }

  private FakeWatches.Stream a() {
    return cluster.a.watches.last();
  }

  private static ConfigDocument port(String port) {
    return ConfigDocument.text("text/plain", port);
  }

  private static int parse(ConfigDocument document) {
    return Integer.parseInt(document.text());
  }

  private void apply(int port) {
    applied.add(port);
    if (port == broken) {
      throw new IllegalStateException("port " + port + " is taken");
    }
  }

  private LiveConfigBuilder<Integer> draft() {
    return cluster.client("a:1").config(KEY, LiveConfigTest::parse).onChange(this::apply);
  }

  private LiveConfig<Integer> on80() {
    LiveConfig<Integer> config = draft().named("app-1").start();
    a().begins().page(10, true, fact(10, KEY, port("80")));
    return config;
  }

  private List<String> reports() {
    return a().requests.stream()
        .filter(request -> request.hasReport())
        .map(request -> request.getReport().getRevision() + " " + request.getReport().getRefusal())
        .toList();
  }

  @Test
  void newSettingsAreAppliedAndReported() {
    try (LiveConfig<Integer> config = on80()) {
      assertThat(config.get()).isEqualTo(80);
      a().events(false, put(11, KEY, port("81")));
      assertThat(config.get()).isEqualTo(81);
      assertThat(applied).containsExactly(80, 81);
      assertThat(reports()).containsExactly("10 ", "11 ");
    }
  }

  @Test
  void unparsableSettingsAreRejectedAndTheOldOnesKept() {
    try (LiveConfig<Integer> config = on80()) {
      a().events(false, put(11, KEY, port("eighty")));
      assertThat(config.get()).isEqualTo(80);
      assertThat(config.refusal().orElseThrow()).contains("eighty");
      assertThat(reports().get(1)).startsWith("11 ").contains("eighty");
      a().events(false, put(12, KEY, port("80")));
      assertThat(config.refusal()).isEmpty();
      assertThat(applied).containsExactly(80);
    }
  }

  @Test
  void settingsThatCouldNotBeRestoredAreAppliedAgain() {
    Set<Integer> taken = new HashSet<>();
    try (LiveConfig<Integer> config =
        draft()
            .onChange(port -> {
              applied.add(port);
              if (taken.contains(port)) {
                throw new AssertionError("port " + port + " is taken");
              }
            })
            .start()) {
      a().begins().page(10, true, fact(10, KEY, port("80")));
      taken.addAll(Set.of(80, 81));
      a().events(false, put(11, KEY, port("81")));
      assertThat(config.status().refused().orElseThrow().reason()).contains("port 81", "port 80");
      taken.clear();
      a().events(false, put(12, KEY, port("80")));
      assertThat(applied).containsExactly(80, 81, 80, 80);
    }
  }

  @Test
  void failedApplyIsRolledBack() {
    try (LiveConfig<Integer> config = on80()) {
      broken = 81;
      a().events(false, put(11, KEY, port("81")));
      assertThat(config.get()).isEqualTo(80);
      assertThat(applied).containsExactly(80, 81, 80);
      assertThat(reports().get(1)).startsWith("11 ").contains("port 81 is taken");
    }
  }

  @Test
  void aDeletedDocumentChangesNothing() {
    try (LiveConfig<Integer> config = on80()) {
      a().events(false, delete(11, KEY.text()));
      assertThat(config.get()).isEqualTo(80);
      assertThat(config.refusal()).contains("config/app/all does not exist");
      cluster.time.advance(Duration.ofSeconds(5));
      assertThat(config.age()).isGreaterThanOrEqualTo(Duration.ofSeconds(5));
    }
  }

  @Test
  void inANewStoreItWaitsForTheFirstDocument() {
    try (LiveConfig<Integer> config = draft().named("app-1").start()) {
      a().begins().page(0, true);
      a().mark(5);
      a().events(false, put(6, KEY, port("80")));
      assertThat(config.get()).isEqualTo(80);
      assertThat(reports().get(0)).startsWith("1 ").contains("config/app/all does not exist");
      assertThat(reports()).last().isEqualTo("6 ");
    }
  }

  @Test
  void restartBeginsWithTheLastSettings() throws Exception {
    try (LiveConfig<Integer> config = draft().cache(directory).start()) {
      a().begins().page(10, true, fact(10, KEY, port("80")));
      assertThat(config.get()).isEqualTo(80);
    }
    cluster.stop("a:1");
    try (LiveConfig<Integer> config = draft().cache(directory).start()) {
      config.awaitReady(Duration.ZERO);
      assertThat(config.get()).isEqualTo(80);
    }
  }

  /** The cache has port 80 at revision 10, and the store is at revision 12. */
  private LiveConfig<Integer> restarted() {
    try (LiveConfig<Integer> config = draft().cache(directory).start()) {
      a().begins().page(10, true, fact(10, KEY, port("80")));
      assertThat(config.get()).isEqualTo(80);
    }
    applied.clear();
    cluster.a.header = cluster.a.header.toBuilder().setRevision(12).build();
    return draft().named("app-1").cache(directory).start();
  }

  private void replay() {
    a().begins().events(false, put(11, KEY, port("81"))).events(false, put(12, KEY, port("82")));
  }

  @Test
  void aRestartAppliesOnlyTheStoresSettings() {
    try (LiveConfig<Integer> config = restarted()) {
      replay();
      assertThat(applied).containsExactly(82);
      assertThat(config.get()).isEqualTo(82);
      assertThat(reports()).containsExactly("12 ");
    }
  }

  @Test
  void aRestartFallsBackToTheCacheIfTheStoresSettingsAreRefused() {
    try (LiveConfig<Integer> config = restarted()) {
      broken = 82;
      replay();
      assertThat(applied).containsExactly(82, 80);
      assertThat(config.get()).isEqualTo(80);
      assertThat(config.refusal().orElseThrow()).contains("port 82 is taken");
      broken = -1;
      cluster.time.advance(Duration.ofMinutes(1));
      assertThat(config.get()).isEqualTo(82);
    }
  }

  @Test
  void aRestartAppliesTheCacheIfTheStoreIsSilent() {
    try (LiveConfig<Integer> config = restarted()) {
      cluster.time.advance(Duration.ofMillis(2_999));
      assertThat(applied).isEmpty();
      cluster.time.advance(Duration.ofMillis(1));
      assertThat(applied).containsExactly(80);
      replay();
      assertThat(config.get()).isEqualTo(82);
    }
  }

  @Test
  void aRestartIgnoresTheCacheIfTheDocumentIsDeleted() {
    try (LiveConfig<Integer> config = restarted()) {
      a().begins().events(false, delete(12, KEY.text()));
      cluster.time.advance(Duration.ofSeconds(3));
      assertThat(applied).isEmpty();
      assertThatThrownBy(config::get).hasMessageContaining("config/app/all does not exist");
      a().events(false, put(13, KEY, port("83")));
      assertThat(applied).containsExactly(83);
    }
  }

  @Test
  void aClientWaitsForASilentStoreOncePerOutage() {
    restarted().close();
    LiveConfigBuilder<Integer> draft = draft().cache(directory);
    try (LiveConfig<Integer> first = draft.start()) {
      cluster.time.advance(Duration.ofSeconds(3));
      assertThat(first.get()).isEqualTo(80);
      draft.start().close();
      assertThat(applied).containsExactly(80, 80);
    }
    try (LiveConfig<Integer> afterClose = draft.start()) {
      assertThat(applied).containsExactly(80, 80, 80);
      replay();
      assertThat(afterClose.get()).isEqualTo(82);
      applied.clear();
      draft.start().close();
      assertThat(applied).as("the outage is over").isEmpty();
    }
  }

  @Test
  void anOutageThatNoReplicaObservesIsForgotten() {
    restarted().close();
    LiveConfigBuilder<Integer> draft = draft().cache(directory);
    try (LiveConfig<Integer> first = draft.start()) {
      cluster.time.advance(Duration.ofSeconds(3));
      assertThat(first.get()).isEqualTo(80);
    }
    cluster.time.advance(Duration.ofSeconds(3));
    draft.start().close();
    assertThat(applied).containsExactly(80);
  }

  @Test
  void closingTheClientLogsNoWarning() {
    StoreClient client = cluster.client("a:1");
    LiveConfig<Integer> config = client.config(Keys.config("quiet"), LiveConfigTest::parse).start();
    a().begins().page(10, true, fact(10, Keys.config("quiet"), port("80")));
    Logger logger = (Logger) LoggerFactory.getLogger("dev.stele.client.internal.replica");
    ListAppender<ILoggingEvent> log = new ListAppender<>();
    log.start();
    logger.addAppender(log);
    try {
      client.close();
    } finally {
      logger.detachAppender(log);
    }
    assertThat(log.list).noneMatch(line -> line.getFormattedMessage().contains("config/quiet"));
    assertThat(config.status().trouble().orElseThrow()).contains("closed");
  }

  @Test
  void closingDuringARestartAppliesNothing() {
    restarted().close();
    cluster.time.advance(Duration.ofMinutes(1));
    assertThat(applied).isEmpty();
  }

  @Tag("integration")
  @Test
  void aReadDuringARestartWaitsForTheSettings() throws Exception {
    try (LiveConfig<Integer> config = restarted()) {
      FutureTask<Integer> read = new FutureTask<>(config::get);
      Thread reader = new Thread(read);
      reader.start();
      while (reader.isAlive() && reader.getState() != Thread.State.TIMED_WAITING) {
        reader.join(1);
      }
      cluster.time.advance(Duration.ofSeconds(3));
      assertThat(read.get(30, TimeUnit.SECONDS)).isEqualTo(80);
    }
  }

  @Test
  void refusedSettingsAreRetriedDuringAnOutage() throws Exception {
    try (LiveConfig<Integer> config = on80()) {
      broken = 81;
      a().events(false, put(11, KEY, port("81")));
      cluster.time.random = 0.5;
      cluster.stop("a:1");
      cluster.time.advance(Duration.ofSeconds(90));
      assertThat(config.get()).isEqualTo(80);
      broken = -1;
      cluster.time.advance(Duration.ofSeconds(30));
      assertThat(config.get()).isEqualTo(81);
    }
  }

  @Test
  void cachedSettingsThatCouldNotBeAppliedAreRetriedDuringAnOutage() throws Exception {
    try (LiveConfig<Integer> config = draft().cache(directory).start()) {
      a().begins().page(10, true, fact(10, KEY, port("80")));
      assertThat(config.get()).isEqualTo(80);
    }
    cluster.time.random = 0.5;
    cluster.stop("a:1");
    broken = 80;
    try (LiveConfig<Integer> config = draft().cache(directory).start()) {
      cluster.time.advance(Duration.ofSeconds(90));
      assertThat(config.refusal().orElseThrow()).contains("port 80 is taken");
      broken = -1;
      cluster.time.advance(Duration.ofSeconds(33));
      assertThat(config.get()).isEqualTo(80);

      cluster.restart("a:1", cluster.a);
      cluster.time.advance(Duration.ofSeconds(10));
      a().begins().events(false, put(11, KEY, port("81")));
      assertThat(config.get()).isEqualTo(81);
    }
  }

  @Test
  void aCallbackThatHangsShowsInTheStatus() {
    List<LiveConfig<Integer>> config = new ArrayList<>();
    List<String> troubles = new ArrayList<>();
    config.add(
        draft()
            .onChange(port -> {
              cluster.time.suspend(Duration.ofMinutes(1));
              config.get(0).status().trouble().ifPresent(troubles::add);
            })
            .start());
    a().begins().page(10, true, fact(10, KEY, port("80")));
    assertThat(troubles).singleElement().asString().contains("has not returned after 60 s");
    assertThat(config.get(0).status().trouble()).isEmpty();
  }

  @Test
  void explainsWhyNoSettingsExistYet() {
    try (LiveConfig<Integer> config = draft().start()) {
      a().begins().page(10, true, fact(10, KEY, port("eighty")));
      assertThatThrownBy(config::get)
          .isInstanceOf(UnavailableException.class)
          .hasMessageContaining("config/app/all")
          .hasMessageContaining("eighty");
    }
  }
}
