// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.Optional;

/**
 * Whether a client can use its cluster: see {@link StoreClient#connectionStatus}.
 *
 * @param node the id of the node that responded; empty if none did
 * @param leader the id of the leader; present only if the state is {@link State#CONNECTED}
 * @param problem a human-readable reason why the state is not {@link State#CONNECTED}
 */
public record ConnectionStatus(
    State state, Optional<String> node, Optional<String> leader, Optional<String> problem) {
  /** The outcome of the check. */
  public enum State {
    /** A node responded and knows a leader. */
    CONNECTED,
    /** A node responded, but knows no leader: writes and linearizable reads fail. */
    NO_LEADER,
    /** No node responded within the request timeout. */
    UNREACHABLE,
    /** A node refused the client, for example its credentials or its cluster epoch. */
    REFUSED,
    /** The client is closed. */
    CLOSED
  }

  /** Whether the state is {@link State#CONNECTED}. */
  public boolean isConnected() {
    return state == State.CONNECTED;
  }
}
