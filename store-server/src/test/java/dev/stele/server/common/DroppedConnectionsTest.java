// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.stele.server.common.DroppedConnections.Cause;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

final class DroppedConnectionsTest {
  @Test
  void countsEveryConnectionAndLogsEachCauseOnceAMinute() {
    Logger logger = (Logger) LoggerFactory.getLogger(DroppedConnections.class);
    ListAppender<ILoggingEvent> lines = new ListAppender<>();
    AtomicLong nanos = new AtomicLong();
    SimpleMeterRegistry meters = new SimpleMeterRegistry();
    DroppedConnections dropped = new DroppedConnections(meters, nanos::get);
    lines.start();
    logger.setLevel(Level.WARN);
    logger.addAppender(lines);
    try {
      dropped.report(Cause.FULL, null);
      nanos.set(DroppedConnections.LOG_INTERVAL.toNanos() - 1);
      dropped.report(Cause.FULL, null);
      assertThat(lines.list).hasSize(1);

      dropped.report(Cause.EVICTED, null);
      nanos.incrementAndGet();
      dropped.report(Cause.FULL, null);
      assertThat(lines.list).hasSize(3);
      assertThat(meters.counter("stele.api.dropped.connections", "cause", "full").count())
          .isEqualTo(3);
    } finally {
      logger.detachAppender(lines);
      logger.setLevel(null);
    }
  }
}
