// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import java.util.Locale;

/** Why a node has to hold a call. */
enum Behavior {
  /** The client sends and reads at once. Only streams and calls that wait are held. */
  NORMAL,
  /** The client never sends the last byte of its request. */
  SLOW_REQUEST,
  /** The client grants no HTTP/2 window. With HTTP/1.1, it does not read its socket. */
  SLOW_RESPONSE,
  /** The client grants a large HTTP/2 window, but stops reading its socket. */
  UNREAD_SOCKET,
  /** The client is normal, but the node applies nothing, so writes and reads queue up. */
  PAUSED_APPLY,
  /** The client grants no HTTP/2 window, and others hold all the memory for large messages. */
  FULL_POOL;

  boolean isSlow() {
    return this != NORMAL && this != PAUSED_APPLY;
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
