// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import dev.stele.server.port.Membership;
import dev.stele.server.port.Moves;
import dev.stele.server.port.NodeAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** Answers as the test says, and keeps what it was asked. */
final class ScriptedMembership implements Membership {
  volatile Optional<Moves> moves = Optional.empty();
  final List<Change> asked = new ArrayList<>();
  volatile Outcome outcome = new Done();
  volatile Members members =
      new Members(1, true, List.of(new NodeAddress("n1", "h:1", "h:2")), List.of(), List.of());

  volatile Optional<Repairs> repairs = Optional.empty();

  /** Whether it never answers. */
  volatile boolean silent;

  @Override
  public Optional<Moves> moves() {
    return moves;
  }

  @Override
  public synchronized CompletableFuture<Outcome> change(Change change, long deadlineNanos) {
    asked.add(change);
    return silent ? new CompletableFuture<>() : CompletableFuture.completedFuture(outcome);
  }

  synchronized List<Change> asked() {
    return List.copyOf(asked);
  }

  @Override
  public Members members() {
    return members;
  }

  @Override
  public Optional<Repairs> repairs() {
    return repairs;
  }

  @Override
  public boolean isNewcomer() {
    return false;
  }

  @Override
  public boolean comesTo(String groupId, String cluster) {
    return false;
  }
}
