// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.entry;

/**
 * An entry has something that this release does not know. The node must not guess what it means, so
 * it stops. It can continue once it runs the newer release.
 */
public final class NewerEntryException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  NewerEntryException(String what) {
    super("the log entry was written by a newer release, so this node must be upgraded: " + what);
  }
}
