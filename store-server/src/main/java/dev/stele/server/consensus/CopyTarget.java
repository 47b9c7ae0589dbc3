// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.server.port.Receiver;

/**
 * Receives a copy of another node's state, when the log can't bring this node up to date any more.
 *
 * @param whole runs when the copy is complete: the node then closes its parts and opens them again,
 *     to use the copy. Must not block
 */
public record CopyTarget(Receiver intake, Runnable whole) {
  /** Accepts no copy. */
  public static final CopyTarget NONE =
      new CopyTarget(
          manifest -> {
            throw new Receiver.RefusedException("this node cannot install snapshots");
          },
          () -> {});
}
