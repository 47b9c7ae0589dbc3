// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The addresses of the cluster's nodes, as last reported by one of them. A client may outlive all
 * nodes that it was configured with. Thread-safe.
 */
public final class DiscoveredNodes {
  /** How many endpoints are remembered beyond the configured ones. */
  public static final int MAX_LEARNED = 16;

  private final boolean discovery;
  private volatile List<String> addresses = List.of();
  private volatile @Nullable Leads leads;
  private volatile boolean lookingUp;
  private volatile boolean lookedUp;

  /** The leader's address in {@code term}, according to the responses so far. */
  record Leads(String address, Term term) {}

  /** A Raft term. Terms start again when the store is restored. */
  record Term(String clusterId, long epoch, long number) {
    static final Term UNKNOWN = new Term("", 0, 0);

    /** Whether an answer of this term is newer than what is known from {@code known}. */
    boolean replaces(Term known) {
      return !clusterId.equals(known.clusterId) || epoch != known.epoch || number > known.number;
    }

    /** The generated method would be linked while a new client's first response waits. */
    @Override
    public boolean equals(@Nullable Object other) {
      return other instanceof Term term
          && number == term.number
          && epoch == term.epoch
          && clusterId.equals(term.clusterId);
    }

    @Override
    public int hashCode() {
      return Long.hashCode(number);
    }
  }

  /** Knows no nodes yet. Without {@code discovery} it never will. */
  public DiscoveredNodes(boolean discovery) {
    this.discovery = discovery;
  }

  /** Whether endpoints beyond the configured ones may be used, and the leader is preferred. */
  boolean discovery() {
    return discovery;
  }

  /**
   * The addresses, {@code host:port} each; empty until a node has named them. The list is a new
   * object whenever they change.
   */
  List<String> addresses() {
    return addresses;
  }

  /** The leader; null before the first answer. */
  @Nullable Leads leads() {
    return leads;
  }

  /** Records the leader for other {@link Endpoints} that have not learned of it yet. */
  void leads(String address, Term term) {
    Leads known = leads;
    if (known == null || term.equals(known.term) || term.replaces(known.term)) {
      leads = new Leads(address, term);
    }
  }

  public void lookupBegan() {
    lookingUp = true;
  }

  public void lookupEnded() {
    lookedUp = true;
  }

  boolean isFirstLookupPending() {
    return discovery && lookingUp && !lookedUp;
  }

  /** Remembers the addresses that a node named. Invalid ones are left out. */
  public void learn(List<String> discovered) {
    List<String> usable =
        discovered.stream().filter(HostPort::isEndpoint).distinct().limit(MAX_LEARNED).toList();
    if (discovery && !usable.isEmpty() && !usable.equals(addresses)) {
      addresses = usable;
    }
  }
}
