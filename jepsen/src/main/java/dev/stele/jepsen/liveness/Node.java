// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.liveness;

import dev.stele.jepsen.sandbox.ServerNode;
import java.io.Closeable;
import org.jspecify.annotations.Nullable;

/** A server process, and what the run knows about it. */
final class Node {
  final ServerNode server;
  Membership membership;
  @Nullable Outage outage;

  /** Ends the outage, if it is one of the {@link GrayFaults}. */
  Closeable cure = () -> {};

  /** Whether it joined or had an outage in this round, so that its state may be incomplete. */
  boolean disturbed;

  Node(ServerNode server, Membership membership) {
    this.server = server;
    this.membership = membership;
  }

  /** Its place in the configuration, as far as the operator's requests have shown. */
  enum Membership {
    VOTER,
    LEARNER,
    /** Its addition or removal is unfinished, so it may or may not be a voter. */
    UNCERTAIN,
    /** Certainly no voter: it was removed, or its addition as a learner is unfinished. */
    OUTSIDE
  }

  String id() {
    return server.id();
  }

  boolean mayLead() {
    return outage == null || outage.mayLead();
  }

  boolean hasExitedWithoutCause() {
    return server.hasFailed() && (outage == null || !outage.mayExit());
  }

  boolean isMember() {
    return membership == Membership.VOTER || membership == Membership.LEARNER;
  }

  @Override
  public String toString() {
    return id();
  }
}
