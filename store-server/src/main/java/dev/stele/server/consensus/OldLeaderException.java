// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

/** The leader runs a release that this node cannot work with, so a restart does not help. */
public final class OldLeaderException extends RuntimeException {
  private static final long serialVersionUID = 1;

  OldLeaderException(String message) {
    super(message);
  }
}
