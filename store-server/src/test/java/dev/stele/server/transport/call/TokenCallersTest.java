// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.common.AccessGuard;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.ReadIndex;
import dev.stele.server.storage.MapStateStore;
import dev.stele.server.transport.call.TokenCallers.Check;
import dev.stele.server.transport.call.TokenCallers.Refused;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.net.InetSocketAddress;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

final class TokenCallersTest {
  private final MapStateStore store = new MapStateStore();
  private final List<CompletableFuture<ReadIndex.Admission>> waiting = new ArrayList<>();
  private final AccessGuard accesses =
      new AccessGuard(
          new SimpleMeterRegistry(),
          () -> 0,
          () -> {
            throw new IllegalStateException("nobody reads");
          },
          Duration.ZERO);

  @AfterEach
  void stop() {
    store.close();
  }

  /** Waits until the test says that a majority has answered. */
  private final class Gate implements ReadIndex {
    @Override
    public CompletableFuture<Admission> linearizable(long deadlineNanos) {
      CompletableFuture<Admission> admission = new CompletableFuture<>();
      waiting.add(admission);
      return admission;
    }

    @Override
    public CompletableFuture<Admission> atLeast(long revision, long deadlineNanos) {
      throw new IllegalStateException("nobody asks");
    }
  }

  private static Reason reason(CompletableFuture<Check> caller) {
    return ((Refused) caller.getNow(null)).failure().reason();
  }

  @Test
  void limitsUnknownTokensWaitingForQuorumCheck() {
    TokenCallers callers =
        new TokenCallers(store, new Gate(), accesses, Clock.systemUTC(), Runnable::run);
    List<CompletableFuture<Check>> strangers = new ArrayList<>();
    // One address's share of CHECKS_MAX.
    int share = 872;
    for (int i = 0; i < share; i++) {
      strangers.add(callers.caller("Bearer stele_" + i, null, 0));
    }
    assertThat(strangers).noneMatch(CompletableFuture::isDone);
    assertThat(reason(callers.caller("Bearer stele_more", null, 0))).isEqualTo(Reason.OVERLOADED);
    assertThat(waiting).hasSize(share);
    assertThat(callers.caller("Bearer stele_other", new InetSocketAddress("127.0.0.2", 1), 0))
        .isNotDone();
    waiting.forEach(admission -> admission.complete(new ReadIndex.Admitted()));
    assertThat(strangers).allMatch(stranger -> reason(stranger) == Reason.UNAUTHENTICATED);
    assertThat(callers.caller("Bearer stele_more", null, 0)).isNotDone();
  }

  @Test
  void stoppingNodeReportsItCannotVerifyToken() {
    TokenCallers callers =
        new TokenCallers(
            store,
            new Gate(),
            accesses,
            Clock.systemUTC(),
            task -> {
              throw new RejectedExecutionException("stopping");
            });
    assertThat(reason(callers.caller("Bearer a.b.c", null, 0))).isEqualTo(Reason.NO_QUORUM);
  }
}
