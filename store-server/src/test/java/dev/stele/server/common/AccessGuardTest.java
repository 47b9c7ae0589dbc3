// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rights.Verdict;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Position;
import dev.stele.server.port.Leadership;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

final class AccessGuardTest {
  private final Logger logger = (Logger) LoggerFactory.getLogger(AccessGuard.class);
  private final ListAppender<ILoggingEvent> lines = new ListAppender<>();
  private final AtomicLong nanos = new AtomicLong();
  private final SimpleMeterRegistry meters = new SimpleMeterRegistry();
  private long contactAgeMillis;
  private final AccessGuard accesses =
      new AccessGuard(meters, nanos::get, this::standing, Duration.ofMinutes(10));

  private Leadership.Standing standing() {
    return new Leadership.Standing(
        Leadership.Role.FOLLOWER, 1, Optional.empty(), false, contactAgeMillis, 0);
  }

  @BeforeEach
  void listen() {
    logger.setLevel(Level.INFO);
    lines.start();
    logger.addAppender(lines);
  }

  @AfterEach
  void stopListening() {
    logger.detachAppender(lines);
    logger.setLevel(null);
  }

  @Test
  void rejectsOnlyWhenEnforcing() {
    assertThat(accesses.refuses(Verdict.ALLOWED, "a", () -> "nobody asks")).isFalse();
    assertThat(accesses.refuses(Verdict.OBSERVED, "a", () -> "a may not")).isFalse();
    assertThat(accesses.refuses(Verdict.REFUSED, "a", () -> "a may not")).isTrue();
    assertThat(meters.counter("stele.auth.observed").count()).isEqualTo(1);
    assertThat(lines.list).hasSize(2);
  }

  @Test
  void repeatedDenialsDoNotFloodLog() {
    for (int call = 0; call < 3; call++) {
      accesses.refuses(Verdict.REFUSED, "a", () -> "a may not");
    }
    assertThat(lines.list).hasSize(1);
    refuseManyKeys("a");
    assertThat(lines.list).hasSize(AccessGuard.LINES_MAX);
    assertThat(last().getMessage()).contains("no more of this caller's are logged");
    nanos.addAndGet(AccessGuard.EVERY.toNanos());
    accesses.refuses(Verdict.REFUSED, "a", () -> "a may not");
    assertThat(lines.list).hasSize(AccessGuard.LINES_MAX + 1);
  }

  @Test
  void noisyCallersAndBadCredentialsHideNoOtherCaller() {
    for (int noisy = 0; noisy < 2 * AccessGuard.ALL_LINES_MAX / AccessGuard.LINES_MAX; noisy++) {
      refuseManyKeys("noisy" + noisy);
    }
    assertThat(lines.list).hasSizeLessThan(AccessGuard.ALL_LINES_MAX + AccessGuard.LINES_MAX);
    for (int host = 0; host < 2 * AccessGuard.CALLERS_MAX; host++) {
      accesses.unrecognised("host" + host, "nobody has this token");
    }
    assertThat(lines.list)
        .filteredOn(line -> line.getMessage().equals("refused a credential"))
        .hasSize(AccessGuard.CALLERS_MAX);

    accesses.refuses(Verdict.OBSERVED, "nightly", () -> "nightly may not");

    assertThat(last().getKeyValuePairs().get(0).value).isEqualTo("nightly may not");
  }

  private void refuseManyKeys(String caller) {
    for (int key = 0; key < 2 * AccessGuard.LINES_MAX; key++) {
      String why = caller + " may not read " + key;
      accesses.refuses(Verdict.REFUSED, caller, () -> why);
    }
  }

  private ILoggingEvent last() {
    return lines.list.get(lines.list.size() - 1);
  }

  @Test
  void stalePermissionsStopBeingHonored() {
    Permissions permissions =
        Permissions.NONE
            .after(fact("role/operator", "write cluster"))
            .after(fact("role/reader", "read /"))
            .after(fact("grant/operator", "name operator\nrole operator"))
            .after(fact("grant/reader", "name reader\nrole reader"));
    Permissions enforced = permissions.after(fact("mode", "enforce"));
    Principal reader = new Principal("reader", Principal.Kind.CLIENT, "");
    Principal operator = new Principal("operator", Principal.Kind.CLIENT, "");
    contactAgeMillis = Duration.ofMinutes(10).toMillis();
    assertThat(accesses.isTooStaleFor(enforced.of(reader))).isFalse();
    contactAgeMillis++;
    assertThat(accesses.isTooStaleFor(enforced.of(reader))).isTrue();
    assertThat(accesses.isTooStaleFor(enforced.of(operator))).isFalse();
    assertThat(accesses.isTooStaleFor(permissions.of(reader))).isFalse();
  }

  private static Fact fact(String name, String body) {
    Key key = Key.of("stele-auth/" + name);
    return new Fact(key, Bytes.utf8(body), 1, new Position(1, 0), 1, Optional.empty());
  }
}
