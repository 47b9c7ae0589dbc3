// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.propose;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Limits;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.port.StageClock;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Checks the order of commands, and which ones are refused when the queue is full. */
final class ProposalQueueTest {
  private static final Origin FLOOD = new Origin("n0/1");
  private static final Origin OTHER_FLOOD = new Origin("n0/2");
  private static final Origin MODEST = new Origin("n1/3");
  private static final int LARGE = 16 << 10;
  private static final int SMALL = 200;

  private final ProposalQueue queue = new ProposalQueue();
  private final List<PendingCommand> dropped = new ArrayList<>();

  private static PendingCommand pending(Origin origin, int bytes) {
    Put command =
        new Put(Key.of("config/a"), Bytes.EMPTY, Expect.ANYTHING, Optional.empty(), List.of());
    return new PendingCommand(command, bytes, 100, 0, origin, StageClock.NONE);
  }

  private PendingCommand offer(Origin origin, int bytes) {
    PendingCommand pending = pending(origin, bytes);
    assertThat(queue.offer(pending)).isEmpty();
    return pending;
  }

  private void add(Origin origin, int bytes) {
    assertThat(queue.offer(pending(origin, bytes))).isEmpty();
  }

  private List<PendingCommand> gatherAll() {
    List<PendingCommand> all = new ArrayList<>();
    while (!queue.isEmpty()) {
      all.addAll(queue.gather(0, Limits.ENTRY_MAX_BYTES, Long.MAX_VALUE, dropped));
    }
    return all;
  }

  @Test
  void commandsOfOneOriginStayInOrder() {
    List<PendingCommand> offered = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      offered.add(offer(FLOOD, i % 2 == 0 ? LARGE : SMALL));
    }
    assertThat(gatherAll()).isEqualTo(offered);
  }

  private enum Step {
    OFFER_LARGE,
    OFFER_SMALL,
    OFFER_OTHER,
    CANCEL_LAST,
    SEND,
    DEFER_AS_SPENDER,
    DEFER_FOR_OTHER
  }

  /** An acquisition that follows a release relies on this. */
  @Test
  void noSequenceOfStepsReordersAnOrigin() {
    Step[] all = Step.values();
    int length = 6;
    for (int code = 0; code < Math.pow(all.length, length); code++) {
      List<Step> steps = new ArrayList<>();
      for (int rest = code; steps.size() < length; rest /= all.length) {
        steps.add(all[rest % all.length]);
      }
      checkOrder(steps);
    }
  }

  private void checkOrder(List<Step> steps) {
    List<PendingCommand> offered = new ArrayList<>();
    List<PendingCommand> decided = new ArrayList<>();
    List<PendingCommand> inFlight = List.of();
    for (Step step : steps) {
      switch (step) {
        case OFFER_LARGE -> offered.add(offer(MODEST, LARGE));
        case OFFER_SMALL -> offered.add(offer(MODEST, SMALL));
        case OFFER_OTHER -> add(FLOOD, LARGE);
        case CANCEL_LAST ->
            offered.removeAll(
                queue.takeOut(
                    it -> !offered.isEmpty() && it.equals(offered.get(offered.size() - 1))));
        case SEND -> {
          decided.addAll(inFlight);
          inFlight = queue.gather(0, 2 * LARGE, Long.MAX_VALUE, dropped);
        }
        case DEFER_AS_SPENDER, DEFER_FOR_OTHER -> {
          if (!inFlight.isEmpty()) {
            queue.restore(inFlight, step == Step.DEFER_AS_SPENDER ? MODEST : FLOOD);
          }
          inFlight = List.of();
        }
      }
    }
    decided.addAll(inFlight);
    decided.addAll(gatherAll());
    decided.removeIf(it -> it.origin().equals(FLOOD));
    assertThat(decided).as("%s", steps).isEqualTo(offered);
  }

  @Test
  void aSmallCommandDoesNotWaitBehindAFloodOfLargeOnes() {
    for (int i = 0; i < 500; i++) {
      add(FLOOD, LARGE);
      add(new Origin("n0/" + (100 + i)), LARGE);
    }
    PendingCommand small = offer(MODEST, SMALL);
    assertThat(queue.gather(0, Limits.ENTRY_MAX_BYTES, Long.MAX_VALUE, dropped).get(0))
        .isSameAs(small);
  }

  @Test
  void originsShareByBytes() {
    for (int i = 0; i < 100; i++) {
      add(FLOOD, LARGE);
      add(FLOOD, LARGE);
      add(OTHER_FLOOD, 2 * LARGE);
    }
    List<PendingCommand> entry = queue.gather(0, Limits.ENTRY_MAX_BYTES, Long.MAX_VALUE, dropped);
    long flood = entry.stream().filter(p -> p.origin().equals(FLOOD)).count();
    long other = entry.stream().filter(p -> p.origin().equals(OTHER_FLOOD)).count();
    assertThat(flood).isBetween(2 * other - 2, 2 * other + 2);
  }

  @Test
  void largeCommandIsNotStarved() {
    PendingCommand large = offer(FLOOD, LARGE);
    int overtook = 0;
    while (!large.isDone()) {
      add(MODEST, SMALL);
      add(MODEST, SMALL);
      List<PendingCommand> entry = queue.gather(0, Limits.ENTRY_MAX_BYTES, Long.MAX_VALUE, dropped);
      overtook += entry.size();
      if (entry.contains(large)) {
        break;
      }
    }
    assertThat(overtook).isLessThanOrEqualTo(LARGE / SMALL + 2);
  }

  @Test
  void internalCommandsGoFirst() {
    add(MODEST, SMALL);
    PendingCommand own = offer(Origin.STORE, LARGE);
    assertThat(queue.gather(0, Limits.ENTRY_MAX_BYTES, Long.MAX_VALUE, dropped).get(0))
        .isSameAs(own);
  }

  @Test
  void fullQueueDropsTheFloodsLastCommand() {
    for (int i = 0; i < ProposalQueue.MAX_COMMANDS; i++) {
      add(FLOOD, SMALL);
    }
    assertThat(queue.fill()).isEqualTo(1);
    PendingCommand beyond = pending(FLOOD, SMALL);
    assertThat(queue.offer(beyond)).containsExactly(beyond);
    assertThat(queue.offer(pending(MODEST, SMALL)))
        .hasSize(1)
        .allMatch(p -> p.origin().equals(FLOOD));
    assertThat(queue.commands()).isEqualTo(ProposalQueue.MAX_COMMANDS);
  }

  @Test
  void expiredAndCancelledCommandsAreDropped() {
    PendingCommand gone = offer(FLOOD, SMALL);
    gone.cancel(false);
    PendingCommand waiting = offer(FLOOD, SMALL);
    assertThat(queue.gather(99, Limits.ENTRY_MAX_BYTES, Long.MAX_VALUE, dropped))
        .containsExactly(waiting);
    assertThat(dropped).containsExactly(gone);
    PendingCommand late = offer(FLOOD, SMALL);
    assertThat(queue.gather(100, Limits.ENTRY_MAX_BYTES, Long.MAX_VALUE, dropped)).isEmpty();
    assertThat(dropped).containsExactly(gone, late);
  }

  @Test
  void removedCommandsLeaveNoState() {
    for (int i = 0; i < 10; i++) {
      add(FLOOD, LARGE);
      add(MODEST, SMALL);
    }
    assertThat(queue.takeOut(p -> p.origin().equals(FLOOD))).hasSize(10);
    assertThat(queue.bytes()).isEqualTo(10L * SMALL);
    assertThat(gatherAll()).hasSize(10);
    assertThat(queue.bytes()).isZero();
    assertThat(queue.isEmpty()).isTrue();
    assertThat(queue.gather(0, Limits.ENTRY_MAX_BYTES, Long.MAX_VALUE, dropped)).isEmpty();
  }

  @Test
  void aCommandThatIsLargerThanASmallEntryGoesAlone() {
    PendingCommand large = offer(FLOOD, LARGE);
    add(FLOOD, LARGE);
    assertThat(queue.gather(0, SMALL, Long.MAX_VALUE, dropped)).containsExactly(large);
  }

  @Test
  void anEntryIsFilledAndNotOverfilled() {
    for (int i = 0; i < 100; i++) {
      add(FLOOD, LARGE);
    }
    int bytes =
        queue.gather(0, Limits.ENTRY_MAX_BYTES, Long.MAX_VALUE, dropped).stream()
            .mapToInt(PendingCommand::bytes)
            .sum();
    assertThat(bytes).isBetween(Limits.ENTRY_MAX_BYTES - 2 * LARGE, Limits.ENTRY_MAX_BYTES);
  }
}
