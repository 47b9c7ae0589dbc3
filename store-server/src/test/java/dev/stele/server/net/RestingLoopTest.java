// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.ThreadPerTaskExecutor;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("integration")
final class RestingLoopTest {
  private final RestingLoop loop =
      new RestingLoop(
          null,
          new ThreadPerTaskExecutor(new DefaultThreadFactory("resting")),
          LoopGroup.pollers());

  @AfterEach
  void stop() {
    loop.shutdownGracefully(0, 30, TimeUnit.SECONDS).syncUninterruptibly();
  }

  @Test
  void sleepsLongWithoutATimer() throws Exception {
    assertThat(loop.submit(() -> loop.delayNanos(System.nanoTime())).get())
        .isEqualTo(RestingLoop.REST_NANOS);
    long before = loop.ticker().nanoTime();
    assertThat(loop.submit(() -> loop.deadlineNanos()).get())
        .isGreaterThanOrEqualTo(before + RestingLoop.REST_NANOS);
  }

  @Test
  void sleepsUntilItsNextTimer() throws Exception {
    long dueNanos =
        loop.submit(
                () -> {
                  var _ = loop.schedule(() -> {}, 1, TimeUnit.DAYS);
                  return loop.deadlineNanos();
                })
            .get();

    assertThat(
            loop.submit(() -> loop.delayNanos(loop.ticker().initialNanoTime() + dueNanos - 5))
                .get())
        .isEqualTo(5);
  }
}
