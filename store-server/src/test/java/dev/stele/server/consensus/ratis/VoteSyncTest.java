// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.port.StoreFault;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

final class VoteSyncTest {
  private static final Path CURRENT = Path.of("raft/group/current");
  private static final Path GROUP = Path.of("raft/group");

  private final List<Path> synced = new ArrayList<>();
  private final List<String> faults = new ArrayList<>();
  private RaftStorageMetadata written = vote(1, "n1");
  private final List<RaftStorageMetadata> kept = new ArrayList<>();
  private IOException failure;

  @Test
  void firstMessageSyncsDirectoryAndItsParents() {
    opened().syncBeforeSend();
    assertThat(synced).containsExactly(CURRENT, GROUP);
  }

  @Test
  void durableVoteIsNotSyncedAgain() {
    VoteSync votes = opened();
    for (int message = 0; message < 1000; message++) {
      votes.syncBeforeSend(1);
    }
    assertThat(synced).hasSize(2);
  }

  @Test
  void eachNewVoteAndEachNewTermIsSyncedOnce() {
    VoteSync votes = opened();
    votes.syncBeforeSend();
    synced.clear();
    for (RaftStorageMetadata next : List.of(vote(2, ""), vote(2, "n3"), vote(3, "n3"))) {
      written = next;
      votes.syncBeforeSend();
      votes.syncBeforeSend();
    }
    assertThat(synced).containsExactly(CURRENT, CURRENT, CURRENT);
    assertThat(kept).containsExactly(vote(1, "n1"), vote(2, ""), vote(2, "n3"), vote(3, "n3"));
  }

  @Test
  void onlyTheVoteThatWasSyncedIsDurable() {
    VoteSync votes = opened();
    assertThat(votes.isDurable(1)).isFalse();
    votes.syncBeforeSend();
    assertThat(votes.isDurable(1)).isTrue();
    assertThat(votes.isDurable(2)).as("a term that was not written").isFalse();
    written = vote(2, "");
    assertThat(votes.isDurable(1)).isFalse();
    votes.syncBeforeSend();
    assertThat(votes.isDurable(2)).isTrue();
    written = vote(2, "n3");
    assertThat(votes.isDurable(2)).isFalse();
  }

  @Test
  void voteWrittenDuringSyncGetsItsOwnSync() {
    VoteSync votes =
        new VoteSync(
            folder -> {
              synced.add(folder);
              written = vote(2, "n3");
            },
            this::fault);
    votes.opened(() -> written, vote -> {}, List.of(CURRENT));
    votes.syncBeforeSend();
    votes.syncBeforeSend();
    assertThat(synced).containsExactly(CURRENT, CURRENT);
  }

  @Tag("integration")
  @Test
  void noMessageIsSentWhileAnotherThreadSyncs() throws Exception {
    CountDownLatch begun = new CountDownLatch(1);
    CountDownLatch finish = new CountDownLatch(1);
    VoteSync votes =
        new VoteSync(
            folder -> {
              begun.countDown();
              awaitLatch(finish);
              synced.add(folder);
            },
            this::fault);
    votes.opened(() -> written, vote -> {}, List.of(CURRENT));
    ExecutorService threads = Executors.newFixedThreadPool(2);
    try {
      Future<?> first = threads.submit(() -> votes.syncBeforeSend());
      assertThat(begun.await(10, TimeUnit.SECONDS)).isTrue();
      Future<List<Path>> second =
          threads.submit(() -> {
            votes.syncBeforeSend();
            return List.copyOf(synced);
          });
      finish.countDown();
      first.get(10, TimeUnit.SECONDS);
      assertThat(second.get(10, TimeUnit.SECONDS)).containsExactly(CURRENT);
    } finally {
      threads.shutdownNow();
    }
  }

  @Test
  void failedSyncIsFatalAndBlocksAllMessages() {
    VoteSync votes = opened();
    failure = new IOException("no such luck");
    assertThatThrownBy(votes::syncBeforeSend).isInstanceOf(StoreFault.class).hasCause(failure);
    assertThat(faults).containsExactly("cannot sync the vote to disk");
    failure = null;
    assertThatThrownBy(votes::syncBeforeSend).isInstanceOf(StoreFault.class);
    assertThat(synced).isEmpty();
    assertThat(faults).hasSize(1);
  }

  @Test
  void aTermThatWasNeverWrittenIsFatal() {
    VoteSync votes = opened();
    assertThatThrownBy(() -> votes.syncBeforeSend(2))
        .isInstanceOf(StoreFault.class)
        .hasRootCauseMessage("expected term 2 on disk, but found " + written);
    assertThat(faults).hasSize(1);
  }

  /** Ratis's election thread can write any of these at any time, and other messages sync them. */
  @Test
  void sentVoteIsKeptWhateverOverwritesTheFile() {
    RaftStorageMetadata sent = vote(3, "n2");
    List<RaftStorageMetadata> contents = List.of(vote(2, "n1"), vote(3, ""), vote(3, "n1"), sent);
    for (RaftStorageMetadata first : contents) {
      for (RaftStorageMetadata atTheVote : contents) {
        for (RaftStorageMetadata afterIt : contents) {
          VoteSync votes = opened();
          written = first;
          votes.syncBeforeSend();
          written = atTheVote;
          votes.syncVoteBeforeSend(sent);
          written = afterIt;
          assertThat(votes.isDurable(3)).isTrue();
          votes.syncBeforeSend(3);
          assertThat(kept).as("%s, %s, %s", first, atTheVote, afterIt).endsWith(sent);
        }
      }
    }
    assertThat(faults).isEmpty();
  }

  @Test
  void delayedVoteDoesNotReplaceALaterTerm() {
    VoteSync votes = opened();
    written = vote(4, "");
    votes.syncBeforeSend(4);
    votes.syncVoteBeforeSend(vote(3, "n2"));
    assertThat(kept).containsExactly(written);
  }

  @Test
  void noMessageIsSentBeforeStorageOpens() {
    VoteSync votes = new VoteSync(synced::add, this::fault);
    assertThatThrownBy(votes::syncBeforeSend).isInstanceOf(IllegalStateException.class);
  }

  private VoteSync opened() {
    VoteSync votes =
        new VoteSync(
            folder -> {
              if (failure != null) {
                throw failure;
              }
              synced.add(folder);
            },
            this::fault);
    votes.opened(() -> written, kept::add, List.of(CURRENT, GROUP));
    return votes;
  }

  private void fault(String what, Throwable cause) {
    faults.add(what);
  }

  private static void awaitLatch(CountDownLatch latch) throws IOException {
    try {
      if (!latch.await(10, TimeUnit.SECONDS)) {
        throw new IOException("the disk hangs");
      }
    } catch (InterruptedException e) {
      throw new IOException(e);
    }
  }

  private static RaftStorageMetadata vote(long term, String votedFor) {
    return RaftStorageMetadata.valueOf(term, RaftPeerId.valueOf(votedFor));
  }
}
