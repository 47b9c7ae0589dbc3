// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.controller.SimulatedParts;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A stage is cancelled after its grant has arrived. */
final class LateCancellationTest {
  private final List<Runnable> queued = new ArrayList<>();
  private final List<String> givenBack = new ArrayList<>();
  private final List<String> used = new ArrayList<>();
  private final CompletableFuture<String> request = new CompletableFuture<>();
  private final CompletableFuture<String> grant =
      new PendingGrants(
              new PendingReleases(Duration.ZERO),
              SimulatedParts.instead(Scheduler.class, (proxy, method, arguments) -> null))
          .offer(request, () -> {}, givenBack::add);

  @ParameterizedTest
  @ValueSource(strings = {"apply", "accept", "run", "compose", "handle", "observe", "chain"})
  void aGrantThatNoCodeKeptIsGivenBack(String kind) {
    CompletableFuture<?> stage =
        switch (kind) {
          case "apply" -> grant.thenApplyAsync(used::add, queued::add);
          case "accept" -> grant.thenAcceptAsync(used::add, queued::add);
          case "run" -> grant.thenRunAsync(() -> used.add(""), queued::add);
          case "compose" ->
              grant.thenComposeAsync(it -> ClientFuture.completed(used.add(it)), queued::add);
          case "handle" -> grant.handleAsync((it, failure) -> used.add(it), queued::add);
          case "observe" -> grant.whenCompleteAsync((it, failure) -> used.add(it), queued::add);
          default ->
              grant
                  .thenApply(String::trim)
                  .thenAcceptAsync(used::add, queued::add)
                  .thenRun(() -> {});
        };
    request.complete("lock");
    assertThat(stage.cancel(true)).isTrue();
    queued.forEach(Runnable::run);
    assertThat(givenBack).containsExactly("lock");
    assertThat(used).isEmpty();
    assertThat(grant).isCancelled();
    assertThat(stage.handle((value, failure) -> "fallback").join()).isEqualTo("fallback");
  }

  @Test
  void aRunningFunctionKeepsTheGrantUntilItReturns() {
    List<CompletableFuture<?>> stages = new ArrayList<>();
    stages.add(
        grant.thenApply(it -> {
          stages.get(0).cancel(true);
          used.add("given back: " + givenBack);
          return it;
        }));
    request.complete("lock");
    assertThat(used).containsExactly("given back: []");
    assertThat(givenBack).containsExactly("lock");
  }

  @ParameterizedTest
  @ValueSource(strings = {"join", "copy", "sibling", "compose", "combine"})
  void aGrantThatCodeHasReceivedStaysHeld(String how) {
    request.complete("lock");
    CompletableFuture<?> stage = grant.thenAcceptAsync(used::add, queued::add);
    switch (how) {
      case "join" -> used.add(grant.join());
      case "copy" -> used.add(grant.copy().join());
      case "sibling" -> assertThat(grant.thenApply(used::add)).isDone();
      case "compose" -> stage = grant.thenCompose(it -> new CompletableFuture<>());
      default -> assertThat(grant.thenCombine(request, String::concat)).isDone();
    }
    assertThat(stage.cancel(true)).isTrue();
    assertThat(givenBack).isEmpty();
  }
}
