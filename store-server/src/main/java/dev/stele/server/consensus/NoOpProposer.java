// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.CommandLog;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.Collections;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Unblocks a follower that is stuck behind an idle log (decision 023).
 *
 * <p>When the first appends to a starting node are lost in a certain order, Ratis 3.3.0 sends only
 * heartbeats from then on. The node responds with INCONSISTENCY until there is a new entry to send.
 * So when the log is idle and a node lags, the leader proposes a no-op entry. It does so with
 * exponential backoff, because the node may simply be down. One thread.
 */
final class NoOpProposer {
  /** How long the log must be idle before the first no-op entry. */
  static final Duration FIRST_PAUSE = Duration.ofSeconds(1);

  /** The maximum backoff. While a node is down, an idle log grows by one entry per interval. */
  static final Duration LONGEST_PAUSE = Duration.ofMinutes(1);

  private static final Duration DEADLINE = Duration.ofSeconds(5);
  private static final Logger LOG = LoggerFactory.getLogger(NoOpProposer.class);

  private final CommandLog log;
  private final Leadership leadership;
  private final Supplier<Map<String, Long>> memberCommits;
  private final Supplier<StoreMeta> meta;
  private final Ticker ticker;
  private long expectedCommit = -1;
  private long pauseNanos = FIRST_PAUSE.toNanos();
  private long dueNanos;

  /**
   * @param memberCommits commit index of each other member, as far as it is known here
   * @param meta of the state after the last applied entry
   */
  NoOpProposer(
      CommandLog log,
      Leadership leadership,
      Supplier<Map<String, Long>> memberCommits,
      Supplier<StoreMeta> meta,
      Ticker ticker) {
    this.log = log;
    this.leadership = leadership;
    this.memberCommits = memberCommits;
    this.meta = meta;
    this.ticker = ticker;
  }

  /** Called periodically; never blocks. */
  void maintain() {
    Leadership.Standing standing = leadership.standing();
    long commit = standing.commitIndex();
    long now = ticker.nanos();
    if (!standing.ready() || commit > expectedCommit || !anyBehind(commit)) {
      expectedCommit = commit;
      pauseNanos = FIRST_PAUSE.toNanos();
      dueNanos = now + pauseNanos;
    } else if (now - dueNanos >= 0) {
      pauseNanos = Math.min(2 * pauseNanos, LONGEST_PAUSE.toNanos());
      dueNanos = now + pauseNanos;
      // The entry itself does not count as progress.
      expectedCommit = commit + 1;
      StoreMeta formed = meta.get();
      formed
          .identity()
          .map(same -> new FormCluster(same, formed.featureLevel(), Collections.emptySortedMap()))
          .ifPresent(same -> propose(same, now));
    }
  }

  private boolean anyBehind(long commit) {
    return memberCommits.get().values().stream().anyMatch(member -> member < commit);
  }

  private void propose(FormCluster changesNothing, long now) {
    CompletableFuture<Proposal> unused =
        log.propose(changesNothing, now + DEADLINE.toNanos())
            .whenComplete((proposal, never) ->
                LOG.atDebug()
                    .addKeyValue("outcome", proposal)
                    .log(
                        "proposed an empty entry, so that a lagging node catches up with the idle log"));
  }
}
