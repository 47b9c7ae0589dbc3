// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.bench.compare.FirstSeconds.Line;
import dev.stele.bench.compare.FirstSeconds.Observed;
import dev.stele.bench.compare.Results.Measured;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Test;

final class FirstSecondsTest {
  private static final Duration DURATION = Duration.ofSeconds(20);

  private final Observed observed =
      new Observed(
          Line.all(
              """
              call 0 900000
              put 1000000 30000
              put 2000000 10000
              error 2500000 50
              put 12000000 4000
              """),
          3,
          1);

  @Test
  void resultIsTheMedianOfAllSamples() throws IOException {
    Measured puts = observed.of(Row.FIRST_PUTS, DURATION);
    assertThat(puts.value()).isEqualTo(10);
    assertThat(puts.latency().p99Micros()).isEqualTo(30_000);
    assertThat(puts.operations()).isEqualTo(3);
    assertThat(puts.errors()).isEqualTo(1);
    assertThat(puts.note()).isEqualTo("p50; p99 of each 10 s: 30.0; 30.0 / 4.0; 4.0");
    assertThat(observed.of(Row.FIRST_CALL, DURATION).value()).isEqualTo(900);
  }

  @Test
  void rowWithoutSamplesHasNoResult() {
    assertThatThrownBy(() -> observed.of(Row.FIRST_EVENTS, DURATION))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("watch");
  }
}
