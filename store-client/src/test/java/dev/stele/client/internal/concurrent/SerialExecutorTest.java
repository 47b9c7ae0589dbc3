// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.concurrent;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.Test;

final class SerialExecutorTest {
  private final Queue<Runnable> executor = new ArrayDeque<>();
  private final List<String> got = new ArrayList<>();
  private final List<Throwable> failures = new ArrayList<>();
  private final SerialExecutor serialExecutor = new SerialExecutor(executor::add, failures::add);

  private Runnable item(String name) {
    return () -> got.add(name);
  }

  private void runAll() {
    while (!executor.isEmpty()) {
      executor.remove().run();
    }
  }

  @Test
  void itemsAreHandedOverInOrderInTurns() {
    for (int i = 0; i < 65; i++) {
      serialExecutor.post(item("" + i));
    }
    assertThat(executor).hasSize(1);
    executor.remove().run();
    assertThat(got).hasSize(64);
    assertThat(executor).hasSize(1);
    executor.remove().run();
    assertThat(got).hasSize(65).startsWith("0", "1").endsWith("64");
    assertThat(executor).isEmpty();
  }

  @Test
  void consecutiveReplaceableItemsAreCoalesced() {
    serialExecutor.postReplaceable(item("a"));
    serialExecutor.postReplaceable(item("b"));
    serialExecutor.post(item("c"));
    serialExecutor.postReplaceable(item("d"));
    runAll();
    assertThat(got).containsExactly("b", "c", "d");
  }

  @Test
  void nothingIsDeliveredAfterTheFinalItem() {
    serialExecutor.post(item("a"));
    serialExecutor.postLast(item("z"), false);
    serialExecutor.post(item("b"));
    serialExecutor.postLast(item("y"), true);
    runAll();
    assertThat(got).containsExactly("a", "z");
  }

  @Test
  void onlyTheFinalItemIsDeliveredAfterAFailure() {
    IllegalStateException fault = new IllegalStateException("x");
    serialExecutor.post(() -> {
      throw fault;
    });
    serialExecutor.post(item("a"));
    runAll();
    serialExecutor.post(item("b"));
    serialExecutor.postLast(item("z"), false);
    runAll();
    assertThat(failures).containsExactly(fault);
    assertThat(got).containsExactly("z");
  }

  @Test
  void anExecutorThatRefusesLosesNothing() {
    SerialExecutor refused =
        new SerialExecutor(
            work -> {
              throw new RejectedExecutionException("shut down");
            },
            failures::add);
    refused.post(item("a"));
    refused.postLast(item("z"), false);
    assertThat(got).containsExactly("a", "z");
  }
}
