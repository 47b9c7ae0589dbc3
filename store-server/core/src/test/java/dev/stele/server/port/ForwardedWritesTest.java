// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.port;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.LeaseCommands.AcquireLease;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.ForwardedWrites.Expected;
import org.junit.jupiter.api.Test;

final class ForwardedWritesTest {
  private static final Command COMMAND = new Compact(5);
  private static final Result RESULT = new Compact.Compacted(5);

  private final ForwardedWrites writes = new ForwardedWrites(1);
  private final Expected write = writes.expect(COMMAND::equals);

  @Test
  void anEqualCommandOfAnotherCallOrProcessDoesNotMatch() {
    Expected copy = writes.expect(COMMAND::equals);
    Expected beforeRestart = new ForwardedWrites(2).expect(COMMAND::equals);

    writes.applied(copy.id(), COMMAND, RESULT);
    writes.applied(beforeRestart.id(), COMMAND, RESULT);

    assertThat(copy.result()).isCompletedWithValue(RESULT);
    assertThat(write.result()).isNotDone();
  }

  @Test
  void anotherCommandOfACloneDoesNotMatch() {
    writes.applied(write.id(), new Compact(6), RESULT);

    assertThat(write.result()).isNotDone();
  }

  @Test
  void aDeferredCommandMatchesInItsLaterEntry() {
    Command logged = new CallerCommand(Principal.STORE, COMMAND);

    writes.applied(write.id(), logged, new Command.Deferred());
    writes.applied(write.id(), logged, RESULT);

    assertThat(write.result()).isCompletedWithValue(RESULT);
  }

  @Test
  void aTentativeAcquisitionMatchesOnlyOnceItsWaitIsOver() {
    Command waiting = new AcquireLease("a", "me", 10_000, Bytes.EMPTY).tentative();
    Expected acquisition = writes.expect(waiting::equals);

    writes.applied(acquisition.id(), waiting, Refusal.of(Reason.LEASE_HELD, "name", "held"));
    writes.applied(acquisition.id(), waiting, new AcquireLease.Acquired(3));

    assertThat(acquisition.result()).isCompletedWithValue(new AcquireLease.Acquired(3));
  }

  @Test
  void nothingRemainsOfAnAttemptThatHasEnded() {
    write.close();

    assertThat(writes.isEmpty()).isTrue();
  }
}
