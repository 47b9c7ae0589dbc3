// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.WeakHashMap;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.jspecify.annotations.Nullable;

/**
 * Bugs that {@link RaftSimulationTest} must catch. Each replaces one expression or statement of a
 * production source.
 */
public enum RaftMutant {
  HEARTBEAT_ACKNOWLEDGES_UNSYNCED_ENTRIES(
      "AppendPipeline",
      "Math.min(sent.checked, reply.getFollowerCommit())",
      "sent.checked",
      "match index",
      1),
  REJECTION_IS_IGNORED("AppendPipeline", "leading.next(next);", "", "liveness", 1),
  TWO_VOTES_IN_A_TERM("VoteRule", "other.isPresent()", "false", "election safety", 74),
  LATE_WINNER_LEADS("WinnerRule", "hasWon(division, term)", "true", "election safety", 32),
  LEADER_APPENDS_IN_AN_INCREMENTED_TERM(
      "WinnerRule", "term == ledTerm", "true", "election safety", 30),
  VOTE_IGNORES_THE_LAST_TERM(
      "VoteRule",
      "last.compareTo(candidateLast) <= 0",
      "last.getIndex() <= candidateLast.getIndex()",
      "leader completeness",
      1),
  MINORITY_COMMITS(
      "DirectCommit",
      "matches[matches.length / 2]",
      "matches[matches.length - 1]",
      "durability",
      1),
  OLD_VOTERS_COMMIT(
      "DirectCommit", "nodes != configuration", "configuration == null", "durability", 103),
  READ_BEFORE_LEADER_IS_READY("LeadershipConfirmer", "raft.leaderReady()", "true", "stale read", 1),
  APPEND_IS_ACKNOWLEDGED_AFTER_A_VOTE(
      "RaftRequestHandler",
      "taken && division().getInfo().getCurrentTerm() > leaderTerm",
      "false",
      "leader completeness",
      67),
  RESTARTED_FOLLOWER_GETS_NO_SECOND_NOTIFICATION(
      "PipelinedLogAppender", "notifier.forgetInstalled();", "", "liveness", 451),
  CONFIGURATION_IS_COMMITTED_DIRECTLY(
      "DirectCommit",
      "nodes.getLogEntryIndex() > log.getLastCommittedIndex()",
      "false",
      "liveness",
      10),
  VOTE_IN_A_KNOWN_TERM_IS_NOT_SAVED(
      "VoteRule", "newTerm || (binding && upToDate)", "newTerm", "durable vote", 13),
  VOTE_IGNORES_THE_SNAPSHOT("VoteRule", "snapshot == null", "true", "leader completeness", 19),
  VOTE_IS_SENT_BEFORE_ITS_SYNC(
      "RaftRequestHandler",
      "settings.votes().syncVoteBeforeSend(request.getCandidateTerm(), candidate);",
      "",
      "durable vote",
      1),
  APPEND_IS_ACKNOWLEDGED_BEFORE_THE_TERM_IS_SYNCED(
      "RaftRequestHandler", "settings.votes().isDurable(term)", "true", "durable term", 2),
  FORGOTTEN_CONFIGURATION_IS_NOT_RESTORED(
      "RaftRoles", "restoreConfigurations(division, committed);", "", "configuration", 1),
  LATER_TERM_CONFIRMS_A_READ(
      "LeadershipConfirmer",
      "answer.term() == start.term()",
      "answer.term() >= start.term()",
      "stale read",
      25),
  MINORITY_CONFIRMS_A_READ(
      "LeadershipConfirmer", "2 * count > voters.size()", "count > 1", "stale read", 13),
  READ_JOINS_A_RUNNING_QUORUM_CHECK(
      "RequestCoalescer",
      "sweeper.arm();",
      "if (!inFlight.isEmpty()) inFlight.get(inFlight.size() - 1).requests.add(queue.remove());",
      "stale read",
      11),
  TERM_IS_READ_BEFORE_THE_BATCH_CLOSES(
      "BatchedReadIndex",
      "ownVote.get()",
      RaftMutant.class.getName() + ".previous(this, ownVote.get())",
      "stale read",
      168),
  VOTE_OF_A_LEARNER_COUNTS(
      "LeadershipConfirmer",
      "carried(voters, both)",
      "voters.previous().isEmpty() && voters.current().contains(self) && voters.current().size() <= 3",
      "stale read",
      283),
  ONE_VOTE_SUFFICES_WITH_FIVE_VOTERS(
      "LeadershipConfirmer",
      "carried(voters, both)",
      "voters.previous().isEmpty() && voters.current().size() == 5 && voters.current().containsAll(both)",
      "stale read",
      67),
  VOTE_OF_A_LATER_TERM_COUNTS(
      "LeadershipConfirmer",
      "vote.term() == start.term()",
      "vote.term() >= start.term()",
      "stale read",
      62),
  READ_DOES_NOT_WAIT_FOR_APPLY(
      "AppliedIndex", "position.index() >= index", "true", "stale read", 1),
  OLD_ENTRIES_ARE_SENT_WITH_THE_NEW_TERM(
      "AppendRequests",
      "new AppendRequest(header, previousTerm, next - 1, entries, Math.min(committed, matched))",
      "new AppendRequest(header, previousTerm, next - 1,"
          + " entries.stream().map(e -> e.toBuilder().setTerm(term).build()).toList(), -1)",
      "log matching",
      1),

  /** Fixed in e7e52262. */
  HISTORY_IS_CHECKED_ONLY_FOR_APPENDS_AND_VOTES(
      "RaftRequestHandler",
      "settings.history().admit(addresses, request);",
      "if (request instanceof AppendEntriesRequestProto"
          + " || request instanceof RequestVoteRequestProto)"
          + " settings.history().admit(addresses, request);",
      "stale read",
      34),

  /** Fixed in 0cb87974, like the next one. */
  SNAPSHOT_RESPONSE_SETS_MATCH_INDEX(
      "SnapshotNotifier",
      "installed = index;",
      "installed = index; follower.setSnapshotIndex(index);"
          + " appender.getLeaderState().onFollowerCommitIndex(follower, index);",
      "match index",
      19),
  FOLLOWER_COMMIT_SETS_MATCH_INDEX(
      "AppendPipeline",
      "Math.min(sent.checked, reply.getFollowerCommit())",
      "reply.getFollowerCommit()",
      "match index",
      26),

  /** Fixed in f685273f, like the next two. */
  HEARTBEAT_COMMITS_UNCHECKED_ENTRY(
      "AppendRequests",
      "previousTerm == AppendRequest.NO_TERM ? -1 : next - 1",
      "previousTerm == AppendRequest.NO_TERM ? 0 : next - 1",
      "state machine safety",
      19),
  LOST_ACKNOWLEDGEMENT_KEEPS_MATCH_INDEX_LOW(
      "PipelinedLogAppender",
      "getFollower().updateMatchIndex(match)",
      "(!reply.getIsHearbeat() || match() < notifier.installed())"
          + " && getFollower().updateMatchIndex(match)",
      "liveness",
      17),
  LOST_ACKNOWLEDGEMENT_AFTER_SNAPSHOT_BLOCKS_APPENDS(
      "PipelinedLogAppender", "next(reply.getFollowerCommit() + 1);", "", "liveness", 141);

  private static final Map<Object, Object> PREVIOUS = new WeakHashMap<>();

  private static @Nullable RaftMutant active;

  /** The property that the mutant violates. */
  final String violated;

  /** Where the search begins: a seed that once caught it. An outdated one only costs time. */
  final int firstSeed;

  private final String type;
  private final String original;
  private final String replacement;

  RaftMutant(String type, String original, String replacement, String violated, int firstSeed) {
    this.type = type;
    this.original = original;
    this.replacement = replacement;
    this.violated = violated;
    this.firstSeed = firstSeed;
  }

  static void activate(@Nullable RaftMutant mutant) {
    active = mutant;
  }

  /** Called by the edited sources. */
  public boolean isActive() {
    return active == this;
  }

  /** For the edited sources: the value of the previous call for {@code owner}, if there was one. */
  @SuppressWarnings("unchecked") // Each owner passes values of one type.
  public static <T> T previous(Object owner, T value) {
    return Objects.requireNonNullElse((T) PREVIOUS.put(owner, value), value);
  }

  /** Compiles all mutants into one copy, because loading and warming up a copy takes a second. */
  static void compileTo(Path directory) throws IOException {
    List<String> arguments = new ArrayList<>(List.of("-proc:none"));
    arguments.addAll(List.of("-encoding", "UTF-8", "-d", directory.toString()));
    try (Stream<Path> files = Files.walk(Path.of("src/main/java/dev/stele/server/consensus"))) {
      for (Path file : files.toList()) {
        List<RaftMutant> mutants =
            Stream.of(values()).filter(mutant -> file.endsWith(mutant.type + ".java")).toList();
        if (!mutants.isEmpty()) {
          String source = edit(Files.readString(file), mutants);
          arguments.add(
              Files.writeString(directory.resolve(file.getFileName()), source).toString());
        }
      }
    }
    assertThat(
            ToolProvider.getSystemJavaCompiler()
                .run(null, null, null, arguments.toArray(String[]::new)))
        .as("the compiler's exit code")
        .isZero();
  }

  private static String edit(String source, List<RaftMutant> mutants) {
    String edited = source;
    for (RaftMutant mutant : mutants) {
      assertThat(source).as("the code that %s edits", mutant).containsOnlyOnce(mutant.original);
      edited = edited.replace(mutant.original, mutant.conditional());
    }
    return edited;
  }

  private String conditional() {
    String condition = RaftMutant.class.getName() + "." + name() + ".isActive()";
    return original.endsWith(";")
        ? "if (" + condition + ") {" + replacement + "} else {" + original + "}"
        : "(" + condition + " ? " + replacement + " : " + original + ")";
  }
}
