// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.consensus.ManualTicker;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

final class ForwardWindowTest {
  private final ManualTicker ticker = new ManualTicker();
  private final Queue<Runnable> timers = new ArrayDeque<>();
  private final ForwardWindow window = new ForwardWindow(ticker, (task, delay) -> timers.add(task));
  private final List<String> sent = new ArrayList<>();
  private final Queue<Runnable> inFlight = new ArrayDeque<>();

  private void submit(String client, int calls) {
    for (int i = 0; i < calls; i++) {
      window.submit(
          client,
          ended -> {
            sent.add(client);
            inFlight.add(ended);
          });
    }
  }

  @Test
  void aCallDoesNotWaitForTheBacklogOfAnotherClient() {
    submit("busy", 10_000);
    submit("light", 1);
    assertThat(sent).hasSize(ForwardWindow.CALLS);
    inFlight.remove().run();
    inFlight.remove().run();
    assertThat(sent).hasSize(ForwardWindow.CALLS + 2).endsWith("light");
  }

  @Test
  void callsThatNeverEndDoNotBlockOthers() {
    submit("stuck", ForwardWindow.CALLS);
    submit("next", 1);
    ticker.advanceMillis(ForwardWindow.EPOCH.toMillis());
    timers.remove().run();
    assertThat(sent).endsWith("next");
    assertThat(timers).isEmpty();
  }

  @Test
  void aLongBacklogOfCallsThatFailAtOnceDoesNotOverflowTheStack() {
    submit("first", ForwardWindow.CALLS);
    AtomicInteger failed = new AtomicInteger();
    for (int i = 0; i < 100_000; i++) {
      window.submit(
          "backlog",
          ended -> {
            failed.incrementAndGet();
            ended.run();
          });
    }
    inFlight.remove().run();
    assertThat(failed).hasValue(100_000);
  }
}
