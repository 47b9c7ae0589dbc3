// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.wire.call;

/** The threads that serve calls. */
public final class ServerThreads {
  private ServerThreads() {}
}
