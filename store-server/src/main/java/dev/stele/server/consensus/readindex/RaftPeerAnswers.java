// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.readindex;

import dev.stele.server.port.LogFeed;
import dev.stele.server.port.PeerQueries;
import dev.stele.server.port.PeerQueries.IndexAnswer;
import dev.stele.server.port.Vote;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;

/** This node's responses to its peers. Any thread. */
public final class RaftPeerAnswers implements PeerQueries {
  private final String groupId;
  private final Optional<LogFeed> feed;
  private final RaftView raft;
  private final LeadershipConfirmer rounds;
  private final BiFunction<Long, Long, CompletableFuture<HashAnswer>> stateHash;

  /**
   * @param stateHash of an index, by a deadline
   */
  public RaftPeerAnswers(
      String groupId,
      RaftView raft,
      LeadershipConfirmer rounds,
      BiFunction<Long, Long, CompletableFuture<HashAnswer>> stateHash,
      LogFeed feed) {
    this.feed = Optional.of(feed);
    this.stateHash = stateHash;
    this.groupId = groupId;
    this.raft = raft;
    this.rounds = rounds;
  }

  @Override
  public String groupId() {
    return groupId;
  }

  @Override
  public long currentTerm() {
    // No leader has term 0.
    return raft.isReverted() ? 0 : raft.term();
  }

  @Override
  public CompletableFuture<IndexAnswer> confirmedIndex(long deadlineNanos) {
    return rounds.confirm(deadlineNanos);
  }

  @Override
  public CompletableFuture<IndexAnswer> confirmedIndex(Vote vote, long deadlineNanos) {
    return rounds.confirm(vote, deadlineNanos);
  }

  @Override
  public Optional<Vote> vote() {
    return rounds.vote();
  }

  @Override
  public CompletableFuture<HashAnswer> stateHash(long index, long deadlineNanos) {
    return stateHash.apply(index, deadlineNanos);
  }

  @Override
  public Optional<LogFeed> feed() {
    return feed;
  }
}
