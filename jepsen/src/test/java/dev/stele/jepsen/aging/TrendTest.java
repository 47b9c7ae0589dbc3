// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.aging;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.function.LongUnaryOperator;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

final class TrendTest {
  @Test
  void steadyGrowthIsDetectedUnderASawtooth() {
    assertThat(trend(time -> 10 * time)).isEqualTo(new Trend(Resource.FILES, 30, 100, 170));
    assertThat(trend(time -> 10 * time + 40 * (time % 3)).keepsGrowing()).isTrue();
  }

  @Test
  void aSawtoothASpikeAndACacheThatFillsAreNotGrowth() {
    assertThat(trend(time -> 40 * (time % 3)).keepsGrowing()).isFalse();
    assertThat(trend(time -> time % 10 == 0 ? 1_000 * time : 0).keepsGrowing()).isFalse();
    assertThat(trend(time -> 100 * Math.min(time, 9) + time).keepsGrowing()).isFalse();
  }

  private static Trend trend(LongUnaryOperator files) {
    return Trend.of(Resource.FILES, LongStream.range(0, 21).map(files).boxed().toList());
  }
}
