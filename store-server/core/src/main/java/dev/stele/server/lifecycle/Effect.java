// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import java.util.Set;

/**
 * Something that a node must do. The driver performs effects in order, and a crash may come between
 * any two. It may skip a {@link Repeated} one, which the next sample asks for again.
 */
public sealed interface Effect {
  /** Requested with every sample while it is needed. */
  sealed interface Repeated extends Effect {}

  /** Check or create the data directory, and report {@link Event.Loaded}. */
  record Load() implements Effect {}

  /** Open the store, Raft and the listeners, or report {@link Event.OpenFailed}. */
  record Open() implements Effect {}

  /** Close what {@link Open} has opened. */
  record Close(boolean transfersLeadership) implements Effect {}

  /**
   * Record how the node belongs to its cluster, and report {@link Event.Saved}.
   *
   * @param reincarnates whether the node takes a new incarnation, from its next {@link Open} on
   */
  record Save(Belonging belonging, boolean reincarnates) implements Effect {}

  /** Record that these founders have answered, so that none is later taken for an unheard one. */
  record SaveHeard(Set<String> founders) implements Effect {}

  /** Record the damage, so that it outlasts a restart. */
  record SaveDamage(Damage damage) implements Effect {}

  /** Open the etcd listeners. etcd's clients send writes to any member that listens. */
  record AdmitClients() implements Effect {}

  /** Ask the other founders whether this node has run before, and report {@link Event.Surveyed}. */
  record Survey() implements Repeated {}

  /** Ask the peers for their configurations, and report each as {@link Event.Listed}. */
  record AskPeers() implements Repeated {}

  /**
   * Tell the peers where this node runs, and report the leader's answer as {@link Event.Called}.
   */
  record ClaimPlace() implements Repeated {}

  /** Give up leadership, and leave elections to others. */
  record Renounce() implements Repeated {}

  /**
   * Ask the leader whether its quorum can do without this node, and report {@link Event.Consent}.
   */
  record AskConsent(SetAsideReason reason) implements Effect {}

  /** Report why the node keeps its data. */
  record Refuse(SetAsideReason reason, String objection) implements Effect {}

  /** Move the data into a subdirectory, which stays until an operator deletes it. */
  record SetAside(Damage damage) implements Effect {}

  /** End the node. */
  record Exit(Cause cause) implements Effect {
    /** Why the node ends. */
    public enum Cause {
      REMOVED,
      CANNOT_OPEN,
      /** Nothing more may be written, because it would damage the other directory. */
      EXCHANGED
    }
  }
}
