// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.EntryEffects;
import dev.stele.server.core.command.EtcdStep;
import dev.stele.server.core.command.EtcdTxn;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Alarms;
import dev.stele.server.port.DelegatingStore;
import dev.stele.server.port.LogPosition;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class StoreQuotaTest {
  private final DecidingStore state = new DecidingStore();
  private final Alarms alarms = new Alarms(Alarms.Listener.NONE);
  private long quotaBytes = Limits.STORE_MAX_BYTES;
  private final StoreQuota quota =
      new StoreQuota(
          new DelegatingStore(state.store) {
            @Override
            public long quotaBytes() {
              return quotaBytes;
            }
          },
          alarms);

  private Optional<Reason> refusal(Command command) {
    return quota.refusal(command.footprint()).map(Refusal::reason);
  }

  @Test
  void aReachedQuotaRefusesGrowthInEveryProtocolUntilKeysAreDeleted() {
    quotaBytes = 100;
    state.form(7);
    Command large = DecidingStore.put("desired/a", "x".repeat(100));
    assertThat(refusal(large)).isEmpty();
    state.decide(large);

    assertThat(refusal(DecidingStore.put("desired/b", "x"))).contains(Reason.STORE_FULL);
    assertThat(
            refusal(
                EtcdTxn.of(new EtcdStep.Put(Bytes.utf8("k"), Bytes.EMPTY, 0, false, false, false))))
        .contains(Reason.STORE_FULL);
    assertThat(alarms.isRaised(Alarm.ETCD_QUOTA)).isTrue();
    assertThat(refusal(DecidingStore.put("desired/a", "smaller"))).isEmpty();
    assertThat(refusal(DecidingStore.put("kind/config", "a policy"))).isEmpty();
    assertThat(refusal(DecidingStore.delete("desired/a"))).isEmpty();

    state.decide(DecidingStore.delete("desired/a"));
    quota.updateAlarm();
    assertThat(alarms.isRaised(Alarm.ETCD_QUOTA)).isFalse();
    assertThat(refusal(large)).isEmpty();
  }

  @Test
  void theAlarmIsRaisedBeforeTheLogRefusesTheLargestPut() {
    state.form(7);
    StoreMeta meta = state.store.meta();
    long used = Limits.STORE_MAX_BYTES - Limits.ETCD_REQUEST_CEILING_BYTES;
    state.store.commit(
        new LogPosition(1, 99),
        EntryEffects.none(meta.changed(1, meta.usage().plus("desired", 1, used), 0, 0)));

    quota.updateAlarm();

    assertThat(alarms.isRaised(Alarm.ETCD_QUOTA)).isTrue();
  }

  @ParameterizedTest
  @CsvSource({"6,4,false", "7,4,true", "7,15,true", "7,16,false"})
  void aStoreGrowsBeyondFourGibibytesFromLevelSeven(int level, long gibibytes, boolean grows) {
    state.form(level);
    StoreMeta meta = state.store.meta();
    state.store.commit(
        new LogPosition(1, state.store.applied().index() + 1),
        EntryEffects.none(meta.changed(1, meta.usage().plus("desired", 1, gibibytes << 30), 0, 0)));
    Command put = DecidingStore.put("desired/a", "x");

    assertThat(refusal(put).isEmpty()).as("admission").isEqualTo(grows);
    state.decide(put);
    assertThat(state.store.meta().revision()).as("the log").isEqualTo(grows ? 2 : 1);
  }

  @ParameterizedTest
  @CsvSource({
    "6,1,false,true",
    "6,4,true,true",
    "6,8,true,false",
    "7,4,false,true",
    "7,16,false,false"
  })
  void theRefusalNamesAllThatALargerStoreNeeds(
      int level, long gibibytes, boolean needsLevel, boolean needsSetting) {
    quotaBytes = gibibytes << 30;
    state.form(level);
    StoreMeta meta = state.store.meta();
    state.store.commit(
        new LogPosition(1, state.store.applied().index() + 1),
        EntryEffects.none(meta.changed(1, meta.usage().plus("desired", 1, quotaBytes), 0, 0)));

    String message =
        quota.refusal(DecidingStore.put("desired/a", "x").footprint()).orElseThrow().message();

    assertThat(message.contains("feature level rise")).as(message).isEqualTo(needsLevel);
    assertThat(message.contains("raise etcd.quota")).as(message).isEqualTo(needsSetting);
  }
}
