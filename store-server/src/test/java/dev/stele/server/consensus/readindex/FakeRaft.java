// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.readindex;

import dev.stele.server.core.model.ClusterIdentity;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** A node's view of Raft. A test sets it, and sees what was asked of it. */
final class FakeRaft implements RaftView {
  long term = 5;
  boolean ready = true;
  boolean reverted;
  long committed = 40;
  Voters voters = new Voters(Set.of("n0", "n1", "n2"), Set.of());
  Optional<String> leader = Optional.of("n0");
  Optional<ClusterIdentity> history = Optional.of(new ClusterIdentity("c", 0));
  final List<String> asked = new ArrayList<>();

  @Override
  public long term() {
    asked.add("term");
    return term;
  }

  @Override
  public boolean leaderReady() {
    asked.add("ready");
    return ready;
  }

  @Override
  public boolean isReverted() {
    return reverted;
  }

  @Override
  public long committedIndex() {
    asked.add("index");
    return committed;
  }

  @Override
  public Voters voters() {
    asked.add("voters");
    return voters;
  }

  @Override
  public Optional<String> leader() {
    return leader;
  }
}
