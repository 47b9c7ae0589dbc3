// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.port.Caller;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.request.Call;
import dev.stele.server.request.Source;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

final class DeadlinesTest {
  private static final long NOW = 7;

  @Test
  void responseIsDueBeforeClientDeadline() {
    assertThat(given(Duration.ofSeconds(2))).isEqualTo(Duration.ofMillis(1_900));
    assertThat(given(Duration.ofSeconds(1))).isEqualTo(Duration.ofMillis(900));
    assertThat(given(Duration.ofMillis(100))).isEqualTo(Duration.ofMillis(90));
    assertThat(given(Duration.ZERO)).isEqualTo(Duration.ZERO);
  }

  @Test
  void deadlineIsCappedAtOneMinute() {
    assertThat(given(Duration.ofSeconds(60))).isEqualTo(Duration.ofMillis(59_900));
    assertThat(given(Duration.ofMillis(60_100))).isEqualTo(Duration.ofSeconds(60));
    assertThat(given(Duration.ofSeconds(61))).isEqualTo(Duration.ofSeconds(60));
    assertThat(given(Duration.ofNanos(Long.MAX_VALUE))).isEqualTo(Duration.ofSeconds(60));
  }

  @Test
  void defaultDeadlineIsFiveSeconds() {
    assertThat(Deadlines.endNanos(NOW, OptionalLong.empty()) - NOW)
        .isEqualTo(Duration.ofSeconds(5).toNanos());
  }

  @Test
  void aListenerCanGiveReadsWithoutADeadlineMoreTimeThanWaits() {
    Source source = new Source(Optional.empty(), false, new Origin("n0/1"), Caller.ANONYMOUS);
    List<Call> calls = new ArrayList<>();
    ServerCallHandler<Void, Void> handler =
        (call, headers) -> {
          calls.add(Deadlines.call(source, null, () -> NOW, () -> 0));
          return new ServerCall.Listener<>() {};
        };

    handler.startCall(null, new Metadata());
    Deadlines.unlessSet(Duration.ofSeconds(7)).interceptCall(null, new Metadata(), handler);

    assertThat(calls)
        .map(call -> Duration.ofNanos(call.deadlineNanos() - NOW))
        .containsExactly(Deadlines.DEFAULT, Duration.ofSeconds(7));
    assertThat(calls)
        .map(call -> Duration.ofNanos(call.readDeadlineNanos() - NOW))
        .containsExactly(Deadlines.DEFAULT, Deadlines.MAX);
  }

  private static Duration given(Duration caller) {
    return Duration.ofNanos(Deadlines.endNanos(NOW, OptionalLong.of(caller.toNanos())) - NOW);
  }
}
