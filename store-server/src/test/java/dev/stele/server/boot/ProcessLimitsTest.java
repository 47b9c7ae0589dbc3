// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.common.OpenFiles;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class ProcessLimitsTest {
  private static final long MIB = 1 << 20;
  private static final StoreConfig DEFAULTS = StoreConfig.of(Map.of("api.max-connections", "4096"));
  private static final StoreConfig LARGEST =
      DEFAULTS.withCaches(65_536 * MIB, 1_024 * MIB, 4_096 * MIB);

  private final List<String> warnings = new ArrayList<>();

  private static ProcessLimits limits(long openFiles, long memoryMib) {
    return new ProcessLimits(new OpenFiles(openFiles), 256 * MIB, 256 * MIB, memoryMib * MIB);
  }

  @Test
  void theDefaultsFitIntoHalfAGibibyte() {
    assertThat(limits(65_536, 512).fit(DEFAULTS, warnings::add)).isEqualTo(DEFAULTS);
    assertThat(warnings).isEmpty();
    assertThat(ProcessLimits.ofThisProcess().directBytes()).isPositive();
  }

  @ParameterizedTest
  @CsvSource({"256,32,24", "512,64,64", "1024,128,512", "4096,512,3200"})
  void connectionsLeaveTheStoreItsDescriptors(long limit, int tables, int connections) {
    assertThat(new OpenFiles(limit).tables()).isEqualTo(tables);
    assertThat(limits(limit, 512).refusal()).isEmpty();
    assertThat(limits(limit, 512).fit(DEFAULTS, warnings::add)).isEqualTo(DEFAULTS);
    assertThat(warnings)
        .singleElement()
        .asString()
        .contains("only " + connections + " of 4096 client connections. Raise it to 4992");
    assertThat(new OpenFiles(4_992).connections(4_096)).isEqualTo(4_096);
  }

  @Test
  void aTightContainerIsAWarningAndOneOfLessThanHalfTheHeapARefusal() {
    assertThat(limits(65_536, 256).refusal()).isEmpty();
    assertThat(limits(65_536, 256).fit(DEFAULTS, warnings::add)).isEqualTo(DEFAULTS);
    assertThat(warnings).singleElement().asString().contains("may use 496 MiB", "has 256 MiB");
    assertThat(limits(65_536, 127).refusal().orElseThrow())
        .contains("Lower STELE_SERVER_HEAP (256 MiB)");
  }

  @Test
  void theRowCacheLeavesConnectionsAndLeaseNamesTheirDirectMemory() {
    StoreConfig fitted = limits(65_536, 131_072).fit(LARGEST, warnings::add);
    assertThat(fitted).isEqualTo(DEFAULTS.withCaches(65_536 * MIB, 47 * MIB, 4_096 * MIB));
    assertThat(warnings)
        .singleElement()
        .asString()
        .contains("lowered storage.row-cache from 1024 MiB to 47 MiB", "MaxDirectMemorySize");
  }

  @Test
  void theLargestCachesAreKeptIfTheyFit() {
    ProcessLimits ample =
        new ProcessLimits(new OpenFiles(Long.MAX_VALUE), 256 * MIB, 1_280 * MIB, Long.MAX_VALUE);
    assertThat(ample.fit(LARGEST, warnings::add)).isEqualTo(LARGEST);
    assertThat(warnings).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"300,112", "1024,640", "16384,16000"})
  void cachesShareWhatTheHeapLeavesOfTheMemory(long memoryMib, long cachesMib) {
    StoreConfig.Storage fitted = limits(65_536, memoryMib).fit(LARGEST, warnings::add).storage();
    assertThat(fitted.blockCacheBytes() + fitted.rowCacheBytes() + fitted.writeBufferBytes())
        .isBetween((cachesMib - 1) * MIB, cachesMib * MIB);
    assertThat(String.join("\n", warnings))
        .contains("lowered storage.block-cache from 65536 MiB", "lowered storage.write-buffer");
  }
}
