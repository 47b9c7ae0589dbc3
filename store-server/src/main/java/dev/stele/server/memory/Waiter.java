// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.memory;

import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A reservation that waits for capacity. */
record Waiter(
    Account account,
    String caller,
    Purpose purpose,
    long bytes,
    long deadlineNanos,
    Executor executor,
    Consumer<@Nullable Reservation> next) {
  /** Call it without the budget's lock. */
  void complete(@Nullable Reservation granted) {
    try {
      executor.execute(() -> next.accept(granted));
    } catch (RejectedExecutionException stopping) {
      // The node is stopping, and its calls end with their connections.
    }
  }
}
