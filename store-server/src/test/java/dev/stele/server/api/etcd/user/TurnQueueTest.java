// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.user;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.core.auth.Share;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

final class TurnQueueTest {
  @Test
  void floodNeitherFillsTheQueueNorDelaysAnotherOwner() {
    TurnQueue queue = new TurnQueue(256, Thread::new);
    Share flood = new Share("flood", false);
    CompletableFuture<Void> open = new CompletableFuture<>();
    AtomicInteger done = new AtomicInteger();
    CompletableFuture<Integer> before = new CompletableFuture<>();
    try {
      assertThatThrownBy(() ->
              IntStream.range(0, 300)
                  .forEach(i ->
                      queue.execute(
                          flood,
                          () -> {
                            open.join();
                            done.incrementAndGet();
                          })))
          .isInstanceOf(RejectedExecutionException.class);
      queue.execute(new Share("other", false), () -> before.complete(done.get()));
    } finally {
      open.complete(null);
      queue.close();
    }
    assertThat(before.join()).isLessThanOrEqualTo(2);
  }
}
