// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.maintenance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.stele.server.consensus.ManualTicker;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.model.Usage;
import dev.stele.server.port.CommandLog.Proposal;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class AutoCompactorTest {
  private boolean diskIsLow;
  private static final Duration HOUR = Duration.ofHours(1);
  private static final long PAUSE_MILLIS = AutoCompactor.PAUSE.toMillis();

  private final ManualTicker ticker = new ManualTicker();
  private final SimpleMeterRegistry meters = new SimpleMeterRegistry();
  private final List<Command> proposed = new ArrayList<>();
  private CompletableFuture<Proposal> outcome = new CompletableFuture<>();
  private StoreMeta meta = StoreMeta.EMPTY;
  private boolean ready = true;
  private long listed = Long.MAX_VALUE;

  @Test
  void compactsRevisionsBeyondRetentionCount() {
    AutoCompactor compactor = start(Duration.ZERO, 100);
    revision(100);
    maintain(compactor);
    assertThat(proposed).isEmpty();
    revision(101);
    maintain(compactor);
    assertThat(proposed).containsExactly(new Compact(1));
  }

  @Test
  void compactsRevisionsOlderThanRetentionAge() {
    AutoCompactor compactor = start(HOUR, 0);
    revision(7);
    maintain(compactor);
    revision(900);
    ticker.advanceMillis(HOUR.toMillis() - 1);
    maintain(compactor);
    assertThat(proposed).isEmpty();
    ticker.advanceMillis(1);
    maintain(compactor);
    assertThat(proposed).containsExactly(new Compact(7));
  }

  @Test
  void retentionWaitsForItsInterval() {
    AutoCompactor compactor = start(new CompactionPolicy(Duration.ZERO, 1, 0, false, HOUR));
    revision(100);
    ticker.advanceMillis(HOUR.toMillis() - 1);
    maintain(compactor);
    assertThat(proposed).isEmpty();
    ticker.advanceMillis(1);
    maintain(compactor);
    assertThat(proposed).containsExactly(new Compact(99));
  }

  @Test
  void historyBeyondTheSizeLimitIsCompacted() {
    AutoCompactor compactor = start(HOUR, 1_000_000, 10_500);
    revision(10);
    maintain(compactor);
    assertThat(proposed).isEmpty();
    revision(500);
    ticker.advanceMillis(PAUSE_MILLIS);
    maintain(compactor);
    assertThat(proposed).containsExactly(new Compact(490));
  }

  @Test
  void theSizeLimitDoesNotApplyWhenAutomaticCompactionIsOff() {
    AutoCompactor compactor = start(Duration.ZERO, 0, 10_500);
    revision(500);
    maintain(compactor);
    assertThat(proposed).isEmpty();
  }

  @Test
  void anEtcdCompactionRaisesTheFloorOnlyIfThePolicyFollowsIt() {
    revision(500);
    meta = meta.withFeatureLevel(FeatureLevels.ETCD).withEtcdCompacted(300);
    maintain(start(HOUR, 1_000));
    assertThat(proposed).isEmpty();
    maintain(start(new CompactionPolicy(Duration.ZERO, 0, 0, true, Duration.ZERO)));
    assertThat(proposed).containsExactly(new CallerCommand(Principal.STORE, new Compact(299)));
  }

  @ParameterizedTest
  @CsvSource({"300, 200", "150, 149"})
  void anEtcdCompactionSparesTheHistoryOfTheLastInterval(long compacted, long floor) {
    AutoCompactor compactor =
        start(new CompactionPolicy(CompactionPolicy.AGE_MAX, 0, 0, true, HOUR));
    revision(200);
    maintain(compactor);
    revision(500);
    meta = meta.withFeatureLevel(FeatureLevels.ETCD).withEtcdCompacted(compacted);
    ticker.advanceMillis(HOUR.toMillis() - 1);
    maintain(compactor);
    assertThat(proposed).isEmpty();
    ticker.advanceMillis(1);
    maintain(compactor);
    assertThat(proposed).containsExactly(new CallerCommand(Principal.STORE, new Compact(floor)));
  }

  @ParameterizedTest
  @CsvSource({"4, stele-etcd, 6", "4, config, 7", "3, stele-etcd, 7"})
  void etcdClientsCanAlwaysWatchFromTheCurrentRevision(int level, String kind, long floor) {
    AutoCompactor compactor = start(HOUR, 0);
    meta = meta.withFeatureLevel(level).changed(7, Usage.NONE.plus(kind, 1, 1), 0, 0);
    maintain(compactor);
    ticker.advanceMillis(HOUR.toMillis());
    maintain(compactor);
    assertThat(proposed).containsExactly(new CallerCommand(Principal.STORE, new Compact(floor)));
  }

  @Test
  void retentionRuleThatCompactsMoreWins() {
    AutoCompactor compactor = start(HOUR, 10);
    revision(20);
    maintain(compactor);
    assertThat(proposed).containsExactly(new Compact(10));
    decide(10);
    ticker.advanceMillis(HOUR.toMillis());
    maintain(compactor);
    assertThat(proposed).containsExactly(new Compact(10), new Compact(20));
  }

  @Test
  void compactsNothingWhenBothRetentionRulesAreOff() {
    AutoCompactor compactor = start(Duration.ZERO, 0);
    revision(1_000_000_000);
    maintain(compactor);
    ticker.advanceMillis(CompactionPolicy.AGE_MAX.toMillis());
    maintain(compactor);
    assertThat(proposed).isEmpty();
    assertThat(compactor.notes()).isZero();
  }

  @Test
  void onlyReadyLeaderProposesButEveryNodeSamples() {
    ready = false;
    AutoCompactor compactor = start(HOUR, 0);
    revision(5);
    maintain(compactor);
    ticker.advanceMillis(HOUR.toMillis());
    maintain(compactor);
    assertThat(proposed).isEmpty();
    ready = true;
    maintain(compactor);
    assertThat(proposed).containsExactly(new Compact(5));
  }

  @Test
  void proposesOneCompactionAtATimeWithPause() {
    AutoCompactor compactor = start(Duration.ZERO, 10);
    revision(11);
    maintain(compactor);
    ticker.advanceMillis(PAUSE_MILLIS);
    maintain(compactor);
    // The outcome of the first proposal is still unknown.
    assertThat(proposed).hasSize(1);
    decide(1);
    revision(12);
    maintain(compactor);
    assertThat(proposed).hasSize(2);
    decide(2);
    revision(13);
    ticker.advanceMillis(PAUSE_MILLIS - 1);
    maintain(compactor);
    assertThat(proposed).hasSize(2);
    ticker.advanceMillis(1);
    maintain(compactor);
    assertThat(proposed).hasSize(3);
  }

  @Test
  void failedCompactionIsCountedAndRetried() {
    AutoCompactor compactor = start(Duration.ZERO, 10);
    revision(11);
    maintain(compactor);
    outcome.complete(new Proposal.Unknown("lost"));
    ticker.advanceMillis(PAUSE_MILLIS);
    maintain(compactor);
    outcome.complete(
        new Proposal.Decided(Refusal.of(Reason.INVALID_FIELD, "revision", "is ahead")));
    ticker.advanceMillis(PAUSE_MILLIS);
    maintain(compactor);
    decide(1);
    assertThat(proposed).containsExactly(new Compact(1), new Compact(1), new Compact(1));
    assertThat(items("failed")).isEqualTo(1);
    assertThat(items("refused")).isEqualTo(1);
    assertThat(items("done")).isEqualTo(1);
  }

  @Test
  void anIdleStoreIsLeftAlone() {
    AutoCompactor compactor = start(HOUR, 0);
    revision(5);
    for (int i = 0; i < 300; i++) {
      maintain(compactor);
      if (!outcome.isDone() && !proposed.isEmpty()) {
        decide(5);
      }
      ticker.advanceMillis(60_000);
    }
    assertThat(proposed).containsExactly(new Compact(5));
  }

  @Test
  void revisionSamplesAreBounded() {
    ready = false;
    AutoCompactor compactor = start(HOUR, 0);
    for (int i = 0; i < 100_000; i++) {
      revision(i);
      maintain(compactor);
      ticker.advanceMillis(200);
      assertThat(compactor.notes()).isLessThanOrEqualTo(RevisionAges.NOTES + 2);
    }
    ready = true;
    maintain(compactor);
    long age = 99_999 - ((Compact) proposed.get(0)).revision();
    assertThat(age * 200).isBetween(HOUR.toMillis() - 400, HOUR.toMillis() * 102 / 100);
  }

  @ParameterizedTest
  @CsvSource({"age", "count", "etcd"})
  void anOpenListDefersCompactionUntilItEnds(String limit) {
    Duration age = limit.equals("age") ? Duration.ofSeconds(1) : Duration.ZERO;
    long count = limit.equals("count") ? 10 : 0;
    AutoCompactor compactor =
        start(new CompactionPolicy(age, count, 0, limit.equals("etcd"), Duration.ofMinutes(10)));
    listed = 20;
    revision(90);
    assertThat(floorAfter(compactor, Duration.ZERO)).isZero();
    revision(100);
    meta = meta.withEtcdCompacted(91);
    assertThat(floorAfter(compactor, Duration.ofMinutes(10))).isEqualTo(20);
    listed = Long.MAX_VALUE;
    assertThat(floorAfter(compactor, AutoCompactor.PAUSE)).isEqualTo(90);
  }

  @Test
  void listsDeferACompactionForAtMostAnHour() {
    AutoCompactor compactor = start(Duration.ZERO, 10);
    listed = 20;
    revision(100);
    assertThat(floorAfter(compactor, Duration.ZERO)).isEqualTo(20);
    listed = 21;
    revision(500);
    assertThat(floorAfter(compactor, AutoCompactor.DEFERRAL_MAX.minus(AutoCompactor.PAUSE)))
        .isEqualTo(21);
    assertThat(floorAfter(compactor, AutoCompactor.PAUSE)).isEqualTo(90);
    listed = 300;
    assertThat(floorAfter(compactor, AutoCompactor.PAUSE)).as("a later list").isEqualTo(300);
  }

  @Test
  void neitherTheSizeLimitNorALowDiskWaitsForAList() {
    AutoCompactor compactor = start(Duration.ZERO, 10, 50_000);
    listed = 20;
    revision(100);
    assertThat(floorAfter(compactor, Duration.ZERO)).isEqualTo(50);
    diskIsLow = true;
    assertThat(floorAfter(compactor, AutoCompactor.PAUSE)).isEqualTo(90);
  }

  private long floorAfter(AutoCompactor compactor, Duration time) {
    ticker.advanceMillis(time.toMillis());
    proposed.clear();
    maintain(compactor);
    proposed.forEach(command -> decide(((Compact) command).revision()));
    return meta.floor();
  }

  @Test
  void aPolicyOutOfRangeIsRefused() {
    assertThat(new CompactionPolicy(CompactionPolicy.AGE_MAX, 0, 0).keepRevisions()).isZero();
    assertThatIllegalArgumentException()
        .isThrownBy(() -> new CompactionPolicy(CompactionPolicy.AGE_MAX.plusMillis(1), 0, 0))
        .withMessageContaining("keepAge");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> new CompactionPolicy(Duration.ofMillis(-1), 0, 0))
        .withMessageContaining("keepAge");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> new CompactionPolicy(HOUR, -1, 0))
        .withMessageContaining("keepRevisions");
  }

  private AutoCompactor start(Duration keepAge, long keepRevisions) {
    return start(keepAge, keepRevisions, 0);
  }

  /** Every revision takes 1,000 bytes. */
  @Test
  void aLowDiskFollowsEtcdClientsUpToTheCurrentRevision() {
    meta = meta.withFeatureLevel(7).changed(50, meta.usage(), 0, 0).withEtcdCompacted(50);
    AutoCompactor compactor = start(CompactionPolicy.standard());
    assertThat(compactor.maintain(OptionalLong.of(1))).isEqualTo(LeaderTask.Step.NONE);

    diskIsLow = true;

    assertThat(compactor.maintain(OptionalLong.of(1))).isEqualTo(LeaderTask.Step.TAKEN);
    assertThat(proposed).containsExactly(CallerCommand.of(Principal.STORE, new Compact(50), meta));
  }

  @Test
  void aLowDiskLeavesNoLastRevisionThatEtcdClientsCannotCompact() {
    meta = meta.withFeatureLevel(7).changed(51, meta.usage(), 0, 0).withEtcdCompacted(50);
    AutoCompactor compactor = start(CompactionPolicy.standard());
    diskIsLow = true;

    maintain(compactor);
    assertThat(proposed).containsExactly(CallerCommand.of(Principal.STORE, new Compact(51), meta));

    decide(51);
    revision(52);
    assertThat(floorAfter(compactor, AutoCompactor.PAUSE)).as("only once").isEqualTo(51);
  }

  private AutoCompactor start(Duration keepAge, long keepRevisions, long keepBytes) {
    return start(new CompactionPolicy(keepAge, keepRevisions, keepBytes));
  }

  private AutoCompactor start(CompactionPolicy policy) {
    return new AutoCompactor(
        policy,
        (command, deadline) -> {
          proposed.add(command);
          outcome = new CompletableFuture<>();
          return outcome;
        },
        () -> meta,
        after -> (meta.revision() - after) * 1_000,
        () -> diskIsLow,
        () -> listed,
        ticker,
        meters);
  }

  private void maintain(AutoCompactor compactor) {
    compactor.maintain(ready ? OptionalLong.of(1) : OptionalLong.empty());
  }

  private double items(String outcome) {
    return meters.counter("stele.janitor.items", "task", "history", "outcome", outcome).count();
  }

  private void revision(long revision) {
    meta = meta.changed(revision, Usage.NONE, 0, 0);
  }

  private void decide(long floor) {
    meta = meta.withFloor(floor);
    outcome.complete(new Proposal.Decided(new Compact.Compacted(floor)));
  }
}
