// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import static io.grpc.ConnectivityState.CONNECTING;
import static io.grpc.ConnectivityState.IDLE;
import static io.grpc.ConnectivityState.READY;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.ConnectivityState;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** All times are in milliseconds. */
final class ReconnectPolicyTest {
  private static final int NEVER = 1_000_000;

  /** A client whose calls keep failing. */
  private static final class Client {
    private final ReconnectPolicy policy;
    private final int limit;
    private int callTimeout = 100;
    private long nowNanos;

    Client(boolean usesTls, int limit) {
      policy = new ReconnectPolicy(MILLISECONDS.toNanos(1000), usesTls, nowNanos);
      this.limit = limit;
    }

    boolean fail(ConnectivityState state) {
      long since = nowNanos;
      nowNanos += MILLISECONDS.toNanos(callTimeout);
      return policy.unserved(state, since, MILLISECONDS.toNanos(limit), nowNanos);
    }

    Client refusedFor(int outage) {
      for (int time = 0; time < outage; time += callTimeout) {
        policy.connecting(nowNanos);
        assertThat(fail(IDLE)).isFalse();
      }
      return this;
    }

    /** How long the client keeps each of its next connections. */
    List<Integer> lifetimes(int connections, int handshake) {
      List<Integer> lifetimes = new ArrayList<>();
      while (lifetimes.size() < connections) {
        policy.connecting(nowNanos);
        long connectedNanos = nowNanos + MILLISECONDS.toNanos(handshake);
        int age = 0;
        do {
          age += callTimeout;
          if (age > handshake) {
            policy.connected(connectedNanos);
          }
        } while (age < NEVER && !fail(age > handshake ? READY : CONNECTING));
        lifetimes.add(age);
      }
      return lifetimes;
    }
  }

  @Test
  void firstHandshakeAfterARestartCompletesAndItsConnectionIsTried() {
    for (int outage : List.of(20_000, 600_000)) {
      for (int limit : List.of(100, 1000)) {
        for (int handshake = 0; handshake < 10_000; handshake += 500) {
          assertThat(new Client(true, limit).refusedFor(outage).lifetimes(1, handshake))
              .as("outage %s, limit %s", outage, limit)
              .containsExactly(handshake + 4000);
        }
      }
    }
  }

  @Test
  void handshakeTimeoutGrowsToThatOfTheNode() {
    assertThat(new Client(true, 1000).lifetimes(8, NEVER))
        .containsExactly(1000, 2000, 4000, 4000, 5500, 8300, 10_000, 10_000);
  }

  @Test
  void silentConnectionIsReplacedAsSoonWithTlsAsWithout() {
    for (boolean usesTls : List.of(false, true)) {
      assertThat(new Client(usesTls, 1000).lifetimes(5, 0))
          .containsExactly(1000, 2000, 4000, 4000, 4000);
    }
  }

  @Test
  void outageDoesNotDelayPlaintextReconnects() {
    assertThat(new Client(false, 1000).refusedFor(60_000).lifetimes(4, NEVER))
        .containsExactly(1000, 2000, 4000, 4000);
  }

  @Test
  void servedCallEndsTheBackoff() {
    Client client = new Client(true, 1000).refusedFor(60_000);
    assertThat(client.lifetimes(2, NEVER)).containsExactly(10_000, 10_000);
    client.policy.served(client.nowNanos);
    assertThat(client.lifetimes(2, NEVER)).containsExactly(1000, 2000);
  }

  @Test
  void oldFailureIsNoOutage() {
    Client client = new Client(true, 1000).refusedFor(100);
    client.nowNanos += MILLISECONDS.toNanos(60_000);
    assertThat(client.lifetimes(2, NEVER)).containsExactly(1000, 2000);
  }

  @Test
  void callThatWaitedForTheHandshakeDoesNotDiscardItsConnection() {
    Client client = new Client(true, 1000).refusedFor(60_000);
    client.callTimeout = 5000;
    assertThat(client.lifetimes(1, 4900)).containsExactly(10_000);
  }

  /** Behind a load balancer, a lease depends on these. */
  @Test
  void firstThreeConnectionsToAFrozenNodeEndAsSoonWithTlsAsWithout() {
    for (int callTimeout = 100; callTimeout <= 5000; callTimeout += 100) {
      Client tls = new Client(true, 1000);
      Client plaintext = new Client(false, 1000);
      tls.callTimeout = callTimeout;
      plaintext.callTimeout = callTimeout;
      assertThat(tls.lifetimes(3, NEVER)).isEqualTo(plaintext.lifetimes(3, NEVER));
    }
  }
}
