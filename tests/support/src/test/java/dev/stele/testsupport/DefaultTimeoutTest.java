// SPDX-License-Identifier: Apache-2.0
package dev.stele.testsupport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("integration")
final class DefaultTimeoutTest {
  @Test
  void appliesWithoutRegistration() {
    List<Duration> timeouts = new ArrayList<>();
    await()
        .pollInSameThread()
        .conditionEvaluationListener(it ->
            timeouts.add(Duration.ofMillis(it.getElapsedTimeInMS() + it.getRemainingTimeInMS())))
        .until(() -> true);
    assertThat(timeouts).containsExactly(Duration.ofSeconds(30));
  }
}
