// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.Executor;
import org.junit.jupiter.api.Test;

/** Simulates reconnecting clients. The node runs one task in each tick. */
final class HandshakeQueueTest {
  private static final int STEPS = 3;
  private static final int ROUND_TRIP_TICKS = 3;

  private final Queue<Runnable> turns = new ArrayDeque<>();
  private final HandshakeQueue queue = new HandshakeQueue(turns::add, turns);
  private final List<Client> unconnected = new ArrayList<>();
  private final Map<Integer, Runnable> replies = new HashMap<>();
  private boolean inArrivalOrder;
  private int now;

  /** Abandons a handshake after its timeout, and begins another at once. */
  private final class Client {
    private final int timeout;
    private HandshakeQueue.Handshake handshake = queue.newHandshake();
    private int deadline;

    Client(int delay, int timeout) {
      this.timeout = timeout;
      deadline = now + delay;
    }

    void tick() {
      if (now == deadline) {
        handshake.end();
        handshake = queue.newHandshake();
        deadline += timeout;
        step(deadline, STEPS);
      }
    }

    private void step(int attemptDeadline, int left) {
      if (now >= attemptDeadline) {
        return;
      }
      if (left == 0) {
        handshake.end();
        unconnected.remove(this);
      } else {
        Executor executor = inArrivalOrder ? turns::add : handshake;
        executor.execute(
            () -> replies.put(now + ROUND_TRIP_TICKS, () -> step(attemptDeadline, left - 1)));
      }
    }
  }

  private void reconnect(int clients, int timeout, int spread) {
    for (int i = 0; i < clients; i++) {
      unconnected.add(new Client(i % spread, timeout));
    }
  }

  private void run(int ticks) {
    for (int end = now + ticks; now < end; now++) {
      Optional.ofNullable(replies.remove(now)).ifPresent(Runnable::run);
      unconnected.forEach(Client::tick);
      Runnable task = turns.poll();
      if (task != null) {
        task.run();
      }
    }
  }

  @Test
  void allClientsConnectWithinTwiceTheNecessaryTime() {
    for (int clients : List.of(1, 30, 500)) {
      for (int timeout : List.of(20, 100, 10_000)) {
        for (int spread : List.of(1, timeout)) {
          reconnect(clients, timeout, spread);
          run(Math.min(clients, spread) + STEPS * ROUND_TRIP_TICKS + 2 * STEPS * clients);
          assertThat(unconnected)
              .as("%s clients, timeout %s, spread %s", clients, timeout, spread)
              .isEmpty();
        }
      }
    }
  }

  /** The control: it shows that the simulation overloads the node. */
  @Test
  void clientsNeverConnectInArrivalOrder() {
    inArrivalOrder = true;
    reconnect(500, 100, 100);
    run(20 * STEPS * 500);
    assertThat(unconnected).hasSizeGreaterThan(450);
  }

  @Test
  void peerAndJwtCheckAreServedDuringTheStorm() {
    reconnect(500, 100, 100);
    run(100);
    Client peer = new Client(0, 10_000);
    unconnected.add(0, peer);
    List<String> checked = new ArrayList<>();
    queue.execute(() -> checked.add("jwt"));

    run(100 + 4 * STEPS * ROUND_TRIP_TICKS);
    assertThat(unconnected).hasSizeGreaterThan(400).doesNotContain(peer);
    assertThat(checked).containsExactly("jwt");
  }

  @Test
  void callsAlternateWithHandshakesThatCameEarlierOrLater() {
    StringBuilder order = new StringBuilder();
    for (String kind : "h h c c c c c c c h h".split(" ", -1)) {
      (kind.equals("c") ? queue : queue.newHandshake()).execute(() -> order.append(kind));
    }
    run(turns.size());
    assertThat(order).hasToString("chchchchccc");
  }

  @Test
  void abandonedHandshakesLeaveTheQueue() {
    reconnect(500, 10, 10);
    run(200);
    assertThat(turns).hasSizeLessThanOrEqualTo(500);
  }
}
