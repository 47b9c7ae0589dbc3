// SPDX-License-Identifier: Apache-2.0
package dev.stele.tests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.stele.client.FencedLock;
import dev.stele.client.StoreClient;
import dev.stele.server.testing.ClientLink;
import dev.stele.server.testing.StoreExtension;
import java.time.Duration;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.slf4j.LoggerFactory;

/** A waiter logs an outage before its request of 30 s ends, and gets the lock afterwards. */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class LockOutageTest {
  @RegisterExtension final StoreExtension store = StoreExtension.nodes(2).build();

  private static final Logger logger = (Logger) LoggerFactory.getLogger("dev.stele.client");
  private static final ListAppender<ILoggingEvent> log = new ListAppender<>();

  enum Outage {
    SILENT_FROM_THE_START,
    SILENT_AFTER_A_RESET,
    NO_QUORUM,
    NO_NODE
  }

  @BeforeAll
  static void captureLog() {
    log.list = new CopyOnWriteArrayList<>();
    log.start();
    logger.setLevel(Level.WARN);
    logger.addAppender(log);
  }

  @AfterAll
  static void restoreLog() {
    logger.detachAppender(log);
    logger.setLevel(null);
  }

  @ParameterizedTest
  @EnumSource
  void waiterLogsTheOutageOnce(Outage outage) throws Exception {
    ClientLink link = store.link("waiter");
    try (StoreClient client = StoreClient.connect(link.endpoints())) {
      FencedLock lock = client.lock("locks/" + outage);
      if (outage == Outage.SILENT_FROM_THE_START) {
        link.cut();
      } else if (outage == Outage.SILENT_AFTER_A_RESET) {
        lock.hold().close();
        store.kill(0);
        store.kill(1);
        assertThat(client.leases().get("any")).failsWithin(Duration.ofMinutes(1));
        link.cut();
        store.restart(0);
        store.restart(1);
      } else {
        lock.hold().close();
        int leader = store.leader();
        store.kill(leader);
        if (outage == Outage.NO_NODE) {
          store.kill(1 - leader);
        }
      }
      FutureTask<Boolean> waiter =
          new FutureTask<>(() -> {
            lock.hold().close();
            return true;
          });
      new Thread(waiter).start();
      await().atMost(Duration.ofSeconds(25)).until(() -> warnings(lock) > 0);
      store.mend();
      assertThat(waiter.get(1, TimeUnit.MINUTES)).isTrue();
      assertThat(warnings(lock)).isOne();
    }
  }

  private static long warnings(FencedLock lock) {
    return log.list.stream()
        .filter(it -> it.getMessage().contains("cannot acquire the " + lock))
        .count();
  }
}
