// SPDX-License-Identifier: Apache-2.0
/**
 * Access to private members of Ratis. docs/internals/ratis-patches.md lists every use.
 *
 * <p>These are the causes in Ratis 3.3.1, and the fixes to propose there. The last six bugs are
 * worked around through public interfaces, the very last only in part.
 *
 * <p><b>A commit is applied 100 ms late.</b> {@code AwaitForSignal.signal} sets the old flag and
 * installs a cleared one, so a signal without a waiter is lost. {@code
 * StateMachineUpdater.waitForCommit} checks the commit index and then waits, without a common lock.
 * A commit in between is applied only after the wait's 100 ms timeout. Fix: let the waiter clear
 * the flag.
 *
 * <p><b>A stale configuration blocks elections.</b> {@code VoteContext.checkConf} rejects a
 * candidate that the voter's own configuration lacks, and {@code decideVote} rejects every
 * candidate at a listener. Stop a voter, add a node, and then lose the leader so that the quorum
 * needs both. If the new node has the longer log, neither can win, and no leader is left to update
 * the stale voter. Fix: vote regardless of the voter's configuration, as in section 4.1 of Ongaro's
 * dissertation.
 *
 * <p><b>Listeners never count as caught up.</b> {@code LeaderStateImpl.checkStaging} calls {@code
 * catchUp} only for peers that pass {@code containsInConf(id)}, which means voters. Add a listener
 * and promote it: it stays marked as bootstrapping. {@code onFollowerTerm} ignores its terms, the
 * next change waits for it, and if that change fails, {@code ConfigurationStagingState.fail} stops
 * its sender for the rest of the term. Fix: include listeners in that filter.
 *
 * <p><b>A promotion can deadlock.</b> When a listener receives a configuration, {@code
 * ServerState.updateConfiguration} joins {@code changeToFollowerAndPersistMetadata} under the
 * server's lock. That future waits for the old {@code FollowerState} thread. If the thread has just
 * woken up, it is waiting for the same lock in {@code runImpl}. Fix: join after releasing the lock,
 * as {@code appendEntriesAsync} does.
 *
 * <p><b>A leaving voter shuts down.</b> A voter that the joint configuration removes stays a
 * follower. If the leader fails, it campaigns, gets {@code NOT_IN_CONF} in {@code LeaderElection},
 * and shuts its server down. The old half of the configuration may need its vote, so the change and
 * all elections stall. Fix: do not campaign outside the new configuration, and shut down only after
 * the removal commits.
 *
 * <p><b>A node restarts without a role.</b> {@code RaftServerImpl.start} starts a voter only if it
 * is in both halves of the configuration. Restart a node whose last entry is the joint
 * configuration that promotes or removes it. It stays in {@code STARTING}, and neither votes nor
 * campaigns until a leader contacts it, although electing one may need it. Fix: start any node that
 * is in either half.
 *
 * <p><b>A follower forgets configurations.</b> {@code appendEntriesAsync} registers an append's
 * configurations before the log truncates conflicting entries. The truncation calls {@code
 * notifyTruncatedLogEntry}, which removes all configurations from that index on, including the new
 * ones. Also, {@code updateConfiguration} removes those from an append's first index on, even if
 * the append only repeats earlier entries. The log keeps both, but the node counts votes in an
 * older configuration. Fix: update them after the log has changed, and only for entries that it
 * really replaced.
 *
 * <p><b>No winner can lead during a promotion.</b> In the joint configuration, a promoted node is
 * an old listener and a new voter. If the leader fails then, the winner's {@code LeaderStateImpl}
 * constructor adds a sender for each role, and {@code SenderList.addAll} throws for the duplicate
 * id. Every later winner fails in the same way. Fix: skip listeners that are also voters.
 *
 * <p><b>A change never times out under writes.</b> {@code EventProcessor} calls {@code
 * checkStaging} only when its queue is idle, or the new node has acknowledged an append. Add an
 * unreachable node while clients write: commit events keep the queue busy, the staging timeout
 * never fires, and all other changes are refused. Fix: check it on a timer.
 *
 * <p><b>Closing leaks a follower thread.</b> A leader that steps down during {@code
 * RaftServerImpl.close} starts a {@code FollowerState} that runs forever. Fix: start none once the
 * server is closing.
 *
 * <p><b>Linearizable reads can be stale.</b> {@code ReadIndexHeartbeats.addAppendEntriesListener}
 * skips the heartbeat if one was ever acknowledged at the current commit index. Read once,
 * partition the leader, and write through its successor: the old leader returns the old value until
 * it steps down. Fix: require a heartbeat that was sent after the read arrived.
 *
 * <p><b>A vote can be lost on power failure.</b> {@code AtomicFileOutputStream.close} renames
 * {@code raft-meta.tmp}, and never syncs the directory. After a power loss on ext4 the old file can
 * return, and the node votes twice in one term. Fix: sync the directory after the rename.
 *
 * <p><b>Composed appends lose entries.</b> {@code NavigableIndices.alreadyExists} compares only an
 * append's first index. So entries 5 and 6, sent while entry 5 alone is being written, are
 * acknowledged without entry 6. A heartbeat can also match entries that are still queued, and
 * commit the stale ones that the log has in their place. Fix: compare whole ranges, and commit only
 * what the log holds.
 *
 * <p><b>Snapshot installation can loop.</b> {@code LogAppender.shouldInstallSnapshot} keeps
 * notifying a follower whose next index is at the start of the leader's log. This is RATIS-2500,
 * whose fix in 3.3.1 needs {@code FollowerInfo.setSnapshotIndex}. Stele does not call that, because
 * it also takes an index without a term for a match.
 *
 * <p><b>An election starts without the server's lock.</b> {@code LeaderElection.askForVotes} locks
 * its {@code ServerInterface} wrapper instead of {@code RaftServerImpl}. So a pre-vote can carry a
 * term that another thread is still saving; {@code RaftTransport.requestVote} waits for that write.
 * Also, {@code initElection} can save its term while an append or a vote saves a later one. If the
 * earlier term is written last, Ratis's file loses the later term and its vote. {@code VoteFile}
 * restores those that were sent. If the later term was only learned, and not sent yet, the node
 * stops as for a failed write. A thread that stalls before {@code initElection} can increment the
 * term of a leader. One that stalls before {@code changeToLeader}, which checks only the role, can
 * make a candidate lead a term that it did not win. {@code WinnerRule} guards against both. Fix:
 * lock {@code RaftServerImpl}, and hold that lock from the last check through {@code
 * changeToLeader}.
 */
@NullMarked
package dev.stele.server.consensus.ratis.patch;

import org.jspecify.annotations.NullMarked;
