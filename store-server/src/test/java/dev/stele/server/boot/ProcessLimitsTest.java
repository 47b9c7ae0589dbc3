// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.boot.config.StoreConfig;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class ProcessLimitsTest {
  private static final long MIB = 1 << 20;
  private static final StoreConfig.Storage DEFAULTS = StoreConfig.of(Map.of()).storage();

  private static ProcessLimits limits(long openFiles, long memoryMib) {
    return new ProcessLimits(openFiles, 256 * MIB, 256 * MIB, memoryMib * MIB);
  }

  private static StoreConfig.Storage with(String key, String value) {
    return StoreConfig.of(Map.of(key, value)).storage();
  }

  @Test
  void theDefaultsFitIntoHalfAGibibyte() {
    assertThat(limits(65_536, 512).refusal(DEFAULTS)).isEmpty();
    assertThat(limits(65_536, 512).warnings(DEFAULTS, 4_096)).isEmpty();
    assertThat(ProcessLimits.ofThisProcess().directBytes()).isPositive();
  }

  @Test
  void connectionsLeaveTheStoreItsDescriptors() {
    assertThat(ProcessLimits.connections(4_096, Long.MAX_VALUE)).isEqualTo(4_096);
    assertThat(ProcessLimits.connections(4_096, 4_096)).isEqualTo(3_200);
    assertThat(limits(1_024, 512).refusal(DEFAULTS)).isEmpty();
    assertThat(limits(1_024, 512).warnings(DEFAULTS, 4_096))
        .singleElement()
        .asString()
        .contains("only 128 of 4096 client connections. Raise it to 4992");
    assertThat(limits(1_023, 512).refusal(DEFAULTS).orElseThrow()).contains("ulimit -n");
  }

  @Test
  void aTightContainerIsAWarningAndATooSmallOneARefusal() {
    assertThat(limits(65_536, 400).refusal(DEFAULTS)).isEmpty();
    assertThat(limits(65_536, 400).warnings(DEFAULTS, 1)).hasSize(1);
    assertThat(limits(65_536, 300).refusal(DEFAULTS).orElseThrow())
        .contains("Lower STELE_SERVER_HEAP (256 MiB)");
  }

  @Test
  void aRowCacheThatCompetesWithConnectionsAndLeaseNamesIsAWarning() {
    StoreConfig.Storage storage = with("storage.row-cache", "64MiB");
    assertThat(limits(65_536, 1_024).refusal(storage)).isEmpty();
    assertThat(limits(65_536, 1_024).warnings(storage, 1))
        .singleElement()
        .asString()
        .contains("storage.row-cache is 64 MiB", "only 47 MiB");
  }

  @ParameterizedTest
  @CsvSource({"storage.row-cache,1GiB", "storage.block-cache,64GiB", "storage.write-buffer,4GiB"})
  void aMemorySettingAtItsMaximumIsNamedUnlessItFits(String key, String maximum) {
    assertThat(limits(65_536, 1_024).refusal(with(key, maximum)).orElseThrow()).contains(key);
    assertThat(
            new ProcessLimits(65_536, 2_048 * MIB, 2_048 * MIB, 131_072 * MIB)
                .refusal(with(key, maximum)))
        .isEmpty();
  }
}
