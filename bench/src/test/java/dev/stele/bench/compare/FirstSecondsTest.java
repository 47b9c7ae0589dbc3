// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Test;

final class FirstSecondsTest {
  private final FirstSeconds.Output output =
      new FirstSeconds.Output(
          """
          call 900000
          put 2000000
          put 1000000
          error 50
          put 400000
          """,
          Duration.ofSeconds(20),
          Measured.Cpu.NONE);

  @Test
  void resultIsTheMedianOfAllSamples() throws IOException {
    Measured puts = output.of(Row.FIRST_PUTS);

    assertThat(puts.value()).isEqualTo(1);
    assertThat(puts.latency().p99Micros()).isEqualTo(2_000);
    assertThat(puts.operations()).isEqualTo(3);
    assertThat(puts.errors()).isEqualTo(1);
    assertThat(output.of(Row.FIRST_CALL).value()).isEqualTo(0.9);
  }

  @Test
  void rowWithoutSamplesHasNoResult() {
    assertThatThrownBy(() -> output.of(Row.FIRST_EVENTS)).hasMessage("no operation succeeded");
  }
}
