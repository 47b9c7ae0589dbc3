// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.server.port.Receiver;

/**
 * Receives a snapshot from a peer when this node can no longer catch up from the log.
 *
 * @param whole runs when the snapshot is complete, to reopen the node on it. Must not block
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
