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
 * Bugs that {@link RaftSimulationTest} must catch. Each replaces an expression or statement of a
 * production source.
 */
public enum RaftMutant {
  HEARTBEAT_ACKNOWLEDGES_UNSYNCED_ENTRIES(
      "AppendPipeline",
      "Math.min(sent.checked, reply.getFollowerCommit())",
      "sent.checked",
      "match index",
      3),
  REJECTION_IS_IGNORED("AppendPipeline", "leading.next(next);", "", "liveness", 1),
  TWO_VOTES_IN_A_TERM("VoteRule", "other.isPresent()", "false", "election safety", 44),
  LATE_WINNER_LEADS("WinnerRule", "hasWon(division, term)", "true", "election safety", 74),
  LEADER_APPENDS_IN_AN_INCREMENTED_TERM(
      "WinnerRule", "term == ledTerm", "true", "election safety", 212),
  VOTE_IGNORES_THE_LAST_TERM(
      "VoteRule",
      "last.compareTo(candidateLast) <= 0",
      "last.getIndex() <= candidateLast.getIndex()",
      "leader completeness",
      40),
  MINORITY_COMMITS(
      "DirectCommit",
      "matches[matches.length / 2]",
      "matches[matches.length - 1]",
      "durability",
      1),
  OLD_VOTERS_COMMIT(
      "DirectCommit", "nodes != configuration", "configuration == null", "durability", 203),
  READ_BEFORE_LEADER_IS_READY("LeadershipConfirmer", "raft.leaderReady()", "true", "stale read", 2),
  APPEND_IS_ACKNOWLEDGED_AFTER_A_VOTE(
      "RaftRequestHandler",
      "taken && division().getInfo().getCurrentTerm() > leaderTerm",
      "false",
      "leader completeness",
      87),
  RESTARTED_FOLLOWER_GETS_NO_SECOND_NOTIFICATION(
      "PipelinedLogAppender", "notifier.forgetInstalled();", "", "liveness", 1216),
  CONFIGURATION_IS_COMMITTED_DIRECTLY(
      "DirectCommit",
      "nodes.getLogEntryIndex() > log.getLastCommittedIndex()",
      "false",
      "liveness",
      3),
  VOTE_IN_A_KNOWN_TERM_IS_NOT_SAVED(
      "VoteRule", "newTerm || (binding && upToDate)", "newTerm", "durable vote", 16),
  VOTE_IGNORES_THE_SNAPSHOT("VoteRule", "snapshot == null", "true", "leader completeness", 1),
  VOTE_IS_SENT_BEFORE_ITS_SYNC(
      "RaftRequestHandler",
      "settings.votes().syncVoteBeforeSend(request.getCandidateTerm(), candidate);",
      "",
      "durable vote",
      1),
  APPEND_IS_ACKNOWLEDGED_BEFORE_THE_TERM_IS_SYNCED(
      "RaftRequestHandler", "settings.votes().isDurable(term)", "true", "durable term", 1),
  FORGOTTEN_CONFIGURATION_IS_NOT_RESTORED(
      "RaftRoles", "restoreConfigurations(division, committed);", "", "configuration", 1),
  LATER_TERM_CONFIRMS_A_READ(
      "LeadershipConfirmer",
      "answer.term() == start.term()",
      "answer.term() >= start.term()",
      "stale read",
      125),
  MINORITY_CONFIRMS_A_READ(
      "LeadershipConfirmer", "2 * count > voters.size()", "count > 1", "stale read", 69),
  READ_JOINS_A_RUNNING_QUORUM_CHECK(
      "RequestCoalescer",
      "sweeper.arm();",
      "if (!inFlight.isEmpty()) inFlight.get(inFlight.size() - 1).requests.add(queue.remove());",
      "stale read",
      15),
  TERM_IS_READ_BEFORE_THE_BATCH_CLOSES(
      "BatchedReadIndex",
      "ownVote.get()",
      RaftMutant.class.getName() + ".previous(this, ownVote.get())",
      "stale read",
      280),
  VOTE_OF_A_LEARNER_COUNTS(
      "LeadershipConfirmer",
      "carried(voters, both)",
      "voters.previous().isEmpty() && voters.current().contains(self) && voters.current().size() <= 3",
      "stale read",
      177),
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
      268),
  READ_DOES_NOT_WAIT_FOR_APPLY(
      "AppliedIndex", "position.index() >= index", "true", "stale read", 1),
  OLD_ENTRIES_ARE_SENT_WITH_THE_NEW_TERM(
      "AppendRequests",
      "new AppendRequest(header, previousTerm, next - 1, entries, Math.min(committed, matched))",
      "new AppendRequest(header, previousTerm, next - 1,"
          + " entries.stream().map(e -> e.toBuilder().setTerm(term).build()).toList(), -1)",
      "log matching",
      2),

  ANNOUNCEMENT_BEFORE_THE_SYNC(
      "Announcements", "log.getFlushIndex()", "log.getNextIndex() - 1", "durability", 2),
  ENTRY_OF_AN_EARLIER_TERM_IS_ANNOUNCED(
      "Announcements",
      "info.isLeaderReady() && nodes.getLogEntryIndex() <= committed",
      "!info.isLeaderReady() || nodes.getLogEntryIndex() <= committed",
      "leader completeness",
      74),
  /** Takes two edits, because a learner otherwise gets only committed entries. */
  ANNOUNCEMENT_TO_A_LEARNER(
      "durability",
      3,
      new Edit("Announcements", "partners.contains(follower)", "!partners.isEmpty()"),
      new Edit("PipelinedLogAppender", "committed() + 1", "logEnd")),
  ANNOUNCEMENT_WITH_FIVE_VOTERS("Announcements", "voters.size() <= 2", "true", "durability", 1),
  READ_INDEX_IGNORES_ANNOUNCEMENTS(
      "LeadershipConfirmer", "raft.announcedIndex(term)", "-1", "stale read", 2),
  DEPOSED_LEADER_ANNOUNCES_A_LATER_COMMIT(
      "PipelinedLogAppender",
      "getServer().getInfo().getCurrentTerm() != requests.term()",
      "false",
      "state machine safety",
      907),
  ANNOUNCEMENT_USES_THE_COMMIT_FIELD(
      "AppendPipeline",
      "wire.announce(index);",
      "wire.announce(index); AppendRequest beat = leading.heartbeat(); send(new AppendRequest("
          + "beat.header(), beat.previousTerm(), beat.previousIndex(), beat.entries(), index), now);",
      "match index",
      218),

  /** Fixed in e7e52262. */
  HISTORY_IS_CHECKED_ONLY_FOR_APPENDS_AND_VOTES(
      "RaftRequestHandler",
      "settings.history().admit(addresses, request);",
      "if (request instanceof AppendEntriesRequestProto"
          + " || request instanceof RequestVoteRequestProto)"
          + " settings.history().admit(addresses, request);",
      "stale read",
      65),

  /** Fixed in 0cb87974, like the next one. */
  SNAPSHOT_RESPONSE_SETS_MATCH_INDEX(
      "SnapshotNotifier",
      "installed = index;",
      "installed = index; follower.setSnapshotIndex(index);"
          + " appender.getLeaderState().onFollowerCommitIndex(follower, index);",
      "match index",
      84),
  FOLLOWER_COMMIT_SETS_MATCH_INDEX(
      "AppendPipeline",
      "Math.min(sent.checked, reply.getFollowerCommit())",
      "reply.getFollowerCommit()",
      "match index",
      12),

  /** Fixed in f685273f, like the next two. */
  HEARTBEAT_COMMITS_UNCHECKED_ENTRY(
      "AppendRequests",
      "previousTerm == AppendRequest.NO_TERM ? -1 : next - 1",
      "previousTerm == AppendRequest.NO_TERM ? 0 : next - 1",
      "state machine safety",
      133),
  LOST_ACKNOWLEDGEMENT_KEEPS_MATCH_INDEX_LOW(
      "PipelinedLogAppender",
      "getFollower().updateMatchIndex(match)",
      "(!reply.getIsHearbeat() || match() < notifier.installed())"
          + " && getFollower().updateMatchIndex(match)",
      "liveness",
      19),
  LOST_ACKNOWLEDGEMENT_AFTER_SNAPSHOT_BLOCKS_APPENDS(
      "PipelinedLogAppender", "next(reply.getFollowerCommit() + 1);", "", "liveness", 221);

  private static final Map<Object, Object> PREVIOUS = new WeakHashMap<>();

  private static @Nullable RaftMutant active;

  /** The property that the mutant violates. */
  final String violated;

  /** Where the search begins: a seed that once caught it. An outdated one only costs time. */
  final int firstSeed;

  @SuppressWarnings("ImmutableEnumChecker") // List.of is immutable.
  private final List<Edit> edits;

  private record Edit(String type, String original, String replacement) {
    String conditionalOn(RaftMutant mutant) {
      String condition = RaftMutant.class.getName() + "." + mutant.name() + ".isActive()";
      return original.endsWith(";")
          ? "if (" + condition + ") {" + replacement + "} else {" + original + "}"
          : "(" + condition + " ? " + replacement + " : " + original + ")";
    }
  }

  RaftMutant(String type, String original, String replacement, String violated, int firstSeed) {
    this(violated, firstSeed, new Edit(type, original, replacement));
  }

  RaftMutant(String violated, int firstSeed, Edit... edits) {
    this.edits = List.of(edits);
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
        if (Stream.of(values()).anyMatch(mutant -> !mutant.editsOf(file).isEmpty())) {
          String source = edit(file);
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

  private List<Edit> editsOf(Path file) {
    return edits.stream().filter(edit -> file.endsWith(edit.type() + ".java")).toList();
  }

  private static String edit(Path file) throws IOException {
    String source = Files.readString(file);
    String edited = source;
    for (RaftMutant mutant : values()) {
      for (Edit edit : mutant.editsOf(file)) {
        assertThat(source).as("the code that %s edits", mutant).containsOnlyOnce(edit.original());
        edited = edited.replace(edit.original(), edit.conditionalOn(mutant));
      }
    }
    return edited;
  }
}
