// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.error.Reason;
import dev.stele.client.error.UnavailableException;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** The limit on registrations in flight. */
final class RegistrationQueueTest {
  @Test
  void turnsSurviveCancellationsAndOutages() {
    RegistrationQueue queue = new RegistrationQueue();
    for (int i = 0; i < RegistrationQueue.MAX_IN_FLIGHT; i++) {
      assertThat(queue.enter()).isCompleted();
    }
    assertThat(queue.enter().cancel(true)).isTrue();
    CompletableFuture<?> first = queue.enter();
    CompletableFuture<?> second = queue.enter();

    queue.leave(new IllegalStateException("one member's failure"));
    assertThat(first).isCompleted();
    assertThat(second).isNotDone();

    queue.leave(new UnavailableException(Reason.NO_QUORUM, "down", null, null));
    assertThat(second).isCompletedExceptionally();
    assertThat(queue.enter()).isCompleted();
    assertThat(queue.enter()).isNotDone();
  }
}
