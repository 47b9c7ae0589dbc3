// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.consensus.readindex.LeadershipConfirmer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import javax.tools.StandardJavaFileManager;
import javax.tools.StandardLocation;
import javax.tools.ToolProvider;

/** Bugs that {@link RaftSimulationTest} must catch. Each is one edit to a production source. */
enum RaftMutant {
  HEARTBEAT_ACKNOWLEDGES_UNSYNCED_ENTRIES(
      AppendPipeline.class,
      "Math.min(sent.checked, reply.getFollowerCommit())",
      "sent.checked",
      "durability"),
  REJECTION_IS_IGNORED(AppendPipeline.class, "leading.next(next);", "", "liveness"),
  TWO_VOTES_IN_A_TERM(VoteRule.class, "other.isPresent()", "false", "election safety"),
  VOTE_IGNORES_THE_LAST_TERM(
      VoteRule.class,
      "last.compareTo(candidateLast) <= 0",
      "last.getIndex() <= candidateLast.getIndex()",
      "leader completeness"),
  MINORITY_COMMITS(
      DirectCommit.class,
      "matches[matches.length / 2]",
      "matches[matches.length - 1]",
      "durability"),
  OLD_VOTERS_COMMIT(
      DirectCommit.class,
      "if (nodes != configuration)",
      "if (configuration == null)",
      "durability"),
  READ_BEFORE_LEADER_IS_READY(
      LeadershipConfirmer.class, "raft.leaderReady()", "true", "stale read"),
  APPEND_IS_ACKNOWLEDGED_AFTER_A_VOTE(
      InboundConnections.class,
      "taken && division().getInfo().getCurrentTerm() > leaderTerm",
      "false",
      "leader completeness"),
  RESTARTED_FOLLOWER_GETS_NO_SECOND_NOTIFICATION(
      PipelinedLogAppender.class, "notifier.forgetInstalled();", "", "liveness"),

  /** Fixed in e7e52262. */
  HISTORY_IS_CHECKED_ONLY_FOR_APPENDS_AND_VOTES(
      InboundConnections.class,
      "settings.history().admit(",
      "if (request instanceof AppendEntriesRequestProto"
          + " || request instanceof RequestVoteRequestProto) settings.history().admit(",
      "stale read"),

  /** Fixed in 0cb87974, like the next one. */
  SNAPSHOT_RESPONSE_SETS_MATCH_INDEX(
      SnapshotNotifier.class,
      "installed = index;",
      "installed = index; follower.updateMatchIndex(index);",
      "match index"),
  FOLLOWER_COMMIT_SETS_MATCH_INDEX(
      AppendPipeline.class,
      "Math.min(sent.checked, reply.getFollowerCommit())",
      "reply.getFollowerCommit()",
      "match index"),

  /** Fixed in f685273f, like the next two. */
  HEARTBEAT_COMMITS_UNCHECKED_ENTRY(
      AppendRequests.class, "? -1 : next - 1", "? 0 : next - 1", "state machine safety"),
  LOST_ACKNOWLEDGEMENT_KEEPS_MATCH_INDEX_LOW(
      PipelinedLogAppender.class,
      "getFollower().updateMatchIndex(match)",
      "(!reply.getIsHearbeat() || match() < notifier.installed())"
          + " && getFollower().updateMatchIndex(match)",
      "liveness"),
  LOST_ACKNOWLEDGEMENT_AFTER_SNAPSHOT_BLOCKS_APPENDS(
      PipelinedLogAppender.class, "next(reply.getFollowerCommit() + 1);", "", "liveness");

  /** The property that the mutant violates. */
  final String violated;

  private final Class<?> type;
  private final String original;
  private final String replacement;

  RaftMutant(Class<?> type, String original, String replacement, String violated) {
    this.type = type;
    this.original = original;
    this.replacement = replacement;
    this.violated = violated;
  }

  void compileTo(Path directory, StandardJavaFileManager files) throws IOException {
    Path file = Path.of("src/main/java", type.getName().replace('.', '/') + ".java");
    String source = Files.readString(file);
    assertThat(source).as("the code that %s edits", this).containsOnlyOnce(original);
    Path edited =
        Files.writeString(
            directory.resolve(file.getFileName()), source.replace(original, replacement));
    files.setLocationFromPaths(StandardLocation.CLASS_OUTPUT, List.of(directory));
    List<String> options =
        List.of("-proc:none", "-Xlint:-options", "-source", "17", "-target", "17");
    assertThat(
            ToolProvider.getSystemJavaCompiler()
                .getTask(null, files, null, options, null, files.getJavaFileObjects(edited))
                .call())
        .as("%s compiles", this)
        .isTrue();
  }
}
