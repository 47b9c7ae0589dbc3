// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.proto.v1.InspectResponse;
import dev.stele.server.port.Leadership;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

final class ReadingsTest {
  private final MeterRegistry meters = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
  private final AtomicLong nanos = new AtomicLong();
  private final Readings readings = new Readings(meters, nanos::get);

  private long value(Measure measure) {
    InspectResponse.Builder response = InspectResponse.newBuilder();
    readings.addTo(response);
    return new Inspection(response.build(), 0, 0).value(measure);
  }

  @Test
  void slowFsyncsAreForgottenAfterAMinute() {
    Timer fsync =
        Timer.builder("stele.fsync")
            .serviceLevelObjectives(Duration.ofMillis(1), Readings.SLOW_FSYNC)
            .register(meters);
    IntStream.of(1, 100, 101, 9_000).forEach(millis -> fsync.record(Duration.ofMillis(millis)));
    for (int i = 0; i < 6; i++) {
      assertThat(value(Measure.FSYNCS)).isEqualTo(4);
      assertThat(value(Measure.SLOW_FSYNCS)).isEqualTo(2);
      readings.sample();
    }
    assertThat(value(Measure.SLOW_FSYNCS)).isZero();
  }

  @Test
  void aFailedScrubIsForgottenAfterADay() {
    meters.counter("stele.scrub.passes", "outcome", "failed").increment();
    readings.sample();
    assertThat(value(Measure.SCRUB_FAILED_IN_A_DAY)).isEqualTo(1);
    nanos.set(Duration.ofDays(1).toNanos());
    readings.sample();
    assertThat(value(Measure.SCRUB_FAILED_IN_A_DAY)).isZero();
  }

  @Test
  void onlyRecentChangesOfLeaderCountAsElections() {
    observe(1, Optional.empty());
    observe(5, Optional.of("n0"));
    observe(6, Optional.empty());
    observe(9, Optional.of("n1"));
    assertThat(value(Measure.ELECTIONS_IN_TEN_MINUTES)).isEqualTo(1);
    nanos.set(Duration.ofMinutes(11).toNanos());
    observe(9, Optional.of("n1"));
    assertThat(value(Measure.ELECTIONS_IN_TEN_MINUTES)).isZero();
  }

  private void observe(long term, Optional<String> leader) {
    readings.observe(new Leadership.Standing(Leadership.Role.FOLLOWER, term, leader, false, 0, 0));
  }
}
