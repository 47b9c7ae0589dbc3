// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import dev.stele.server.port.Ticker;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Counts the connections that a limit ends, and logs each cause once a minute. Thread-safe. */
public final class DroppedConnections {
  static final Duration LOG_INTERVAL = Duration.ofMinutes(1);

  private static final Logger log = LoggerFactory.getLogger(DroppedConnections.class);

  /** The name is the label {@code cause}. */
  public enum Cause {
    FULL("refusing connections: api.max-connections or the memory for connections is used up"),
    EVICTED(
        "closing idle or unidentified connections for new ones: api.max-connections or the memory"
            + " for connections is used up"),
    SHARE("closing connections of a caller that has used up its share of api.max-connections"),
    HANDSHAKES("closing connections: too many TLS handshakes are in progress"),
    HTTP("closing the oldest connections to http.listen: it has too many"),
    RAFT("closing the oldest unauthenticated connections to raft.listen: it has too many");

    private final String message;

    Cause(String message) {
      this.message = message;
    }
  }

  private final Ticker ticker;
  private final Map<Cause, Counter> counters = new EnumMap<>(Cause.class);
  private final Map<Cause, Long> loggedNanos = new EnumMap<>(Cause.class);

  public DroppedConnections(MeterRegistry meters, Ticker ticker) {
    this.ticker = ticker;
    for (Cause cause : Cause.values()) {
      counters.put(
          cause,
          Counter.builder("stele.api.dropped.connections")
              .description("Connections refused or closed at a limit")
              .tag("cause", cause.name().toLowerCase(Locale.ROOT))
              .register(meters));
    }
  }

  public Consumer<SocketAddress> reporter(Cause cause) {
    return from -> report(cause, from);
  }

  public void report(Cause cause, @Nullable SocketAddress from) {
    Counter counter = counters.get(cause);
    counter.increment();
    if (isLineDue(cause)) {
      log.atWarn()
          .addKeyValue("latest", from)
          .addKeyValue("total", (long) counter.count())
          .log(cause.message);
    }
  }

  private synchronized boolean isLineDue(Cause cause) {
    long now = ticker.nanos();
    Long last = loggedNanos.get(cause);
    boolean isDue = last == null || now - last >= LOG_INTERVAL.toNanos();
    if (isDue) {
      loggedNanos.put(cause, now);
    }
    return isDue;
  }
}
