// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.features;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class ResultTest {
  @ParameterizedTest
  @CsvSource({
    "30, 10, 1500, 500, ok",
    "31, 10, 500, 500, SLOW",
    "10, 10, 501, 100, SLOW",
    "10, 10, 1001, 1000, GROWS"
  })
  void theVerdictCoversBothSizesAndTheGrowth(
      long small, long smallPlain, long large, long largePlain, String verdict) {
    var result =
        new Result(
            "job", new Timing(2, small, smallPlain, ""), new Timing(100, large, largePlain, ""));
    assertThat(result.cells()).contains(verdict);
    assertThat(result.passes()).isEqualTo(verdict.equals("ok"));
  }

  @Test
  void theJobAndItsBaselineEachKeepTheirFastestRun() {
    assertThat(new Timing(1, 10, 4, "").fastest(new Timing(1, 8, 5, "")).ratio()).isEqualTo(2);
  }
}
