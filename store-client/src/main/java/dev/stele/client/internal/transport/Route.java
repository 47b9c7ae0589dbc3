// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

/** Which endpoint a request prefers. */
public enum Route {
  /** The leader, if it is known: for writes and linearizable reads. */
  LEADER,
  /** The endpoint that this client uses anyway. */
  ANY
}
