// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.consensus.ratis.transport.TransportType;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.RaftConfigKeys;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.RaftServerConfigKeys.Log;
import org.apache.ratis.statemachine.StateMachine;
import org.apache.ratis.util.SizeInBytes;
import org.apache.ratis.util.TimeDuration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Every setting of Ratis that differs from its default, or that safety depends on, with its reason.
 */
final class RatisProperties {
  /** Ratis reads no entry from its log that is larger. */
  static final SizeInBytes LARGEST_APPEND = SizeInBytes.valueOf("4MB");

  private static final SizeInBytes PREALLOCATION = SizeInBytes.valueOf("4MB");

  private static final Logger LOG = LoggerFactory.getLogger(RatisProperties.class);

  private RatisProperties() {}

  static RaftProperties of(ConsensusSettings settings) {
    RaftProperties properties = new RaftProperties();
    directories(properties, settings);
    transport(properties);
    elections(properties, settings);
    reads(properties);
    durability(properties);
    segments(properties, settings);
    flow(properties);
    snapshots(properties);
    clientCaches(properties);
    return properties;
  }

  /**
   * Keeps Ratis from deposing a leader after a process pause. A leader with peers steps down when
   * they stop responding, and a single node would only fail its calls in flight. Ratis takes the
   * longest pause from the step-down wait, which the server reads before it asks the returned
   * registry for the state machine, and the division afterwards.
   */
  static StateMachine.Registry toleratingPauses(RaftProperties properties, StateMachine machine) {
    TimeDuration wait = RaftServerConfigKeys.LeaderElection.leaderStepDownWaitTime(properties);
    RaftServerConfigKeys.LeaderElection.setLeaderStepDownWaitTime(properties, TimeDuration.ONE_DAY);
    return group -> {
      RaftServerConfigKeys.LeaderElection.setLeaderStepDownWaitTime(properties, wait);
      return machine;
    };
  }

  private static void directories(RaftProperties properties, ConsensusSettings settings) {
    // The defaults are under /tmp.
    RaftServerConfigKeys.setStorageDir(properties, List.of(settings.raftDirectory().toFile()));
    RaftServerConfigKeys.setRemovedGroupsDir(
        properties, settings.raftDirectory().resolve("removed").toFile());
    // A full disk stops the log permanently, so refuse to start on one. Checked only at startup.
    RaftServerConfigKeys.setStorageFreeSpaceMin(
        properties, SizeInBytes.valueOf(settings.minFreeBytes()));
  }

  private static void transport(RaftProperties properties) {
    // Ratis instantiates the transport by class name.
    RaftConfigKeys.Rpc.setType(properties, new TransportType());
  }

  private static void elections(RaftProperties properties, ConsensusSettings settings) {
    // Ratis's default of 150/300 ms triggers elections during pauses and on slow disks.
    RaftServerConfigKeys.Rpc.setTimeoutMin(properties, time(settings.electionTimeoutMin()));
    RaftServerConfigKeys.Rpc.setTimeoutMax(properties, time(settings.electionTimeoutMax()));
    // How long a leader that has lost its quorum stays out of elections; 10 s is too long.
    RaftServerConfigKeys.LeaderElection.setLeaderStepDownWaitTime(
        properties, TimeDuration.valueOf(2, TimeUnit.SECONDS));
    // A node that returns from a partition must not depose the leader by its high term.
    RaftServerConfigKeys.LeaderElection.setPreVote(properties, true);
    // MembershipManager gives up on a new node. Ratis checks only while the log is idle.
    RaftServerConfigKeys.setStagingTimeout(properties, TimeDuration.valueOf(1, TimeUnit.DAYS));

    // By default a server closes itself after a pause of a minute. A pause is no fault: afterwards
    // the node continues as a follower.
    RaftServerConfigKeys.setCloseThreshold(properties, TimeDuration.valueOf(1, TimeUnit.DAYS));
  }

  private static void reads(RaftProperties properties) {
    // Ratis's LINEARIZABLE reads are not linearizable: after one acknowledged read, it responds
    // without a quorum check until the next commit. Stele runs its own quorum checks.
    RaftServerConfigKeys.Read.setOption(properties, RaftServerConfigKeys.Read.Option.DEFAULT);
    RaftServerConfigKeys.Read.setLeaderLeaseEnabled(properties, false);
  }

  private static void durability(RaftProperties properties) {
    // Both acknowledge entries that are not on the disk: async-flush even when the sync failed.
    Log.setAsyncFlushEnabled(properties, false);
    Log.setUnsafeFlushEnabled(properties, false);
    // Otherwise each advance of the commit index costs an entry, and a sync, of its own.
    Log.setLogMetadataEnabled(properties, false);
    // WARN_AND_RETURN drops entries that may have been acknowledged.
    Log.setCorruptionPolicy(properties, Log.CorruptionPolicy.EXCEPTION);
    // Otherwise a follower acknowledges entries that another thread has yet to write to its log. A
    // heartbeat could then commit what is still there: entries of a deposed leader that no other
    // node has.
    Log.setAppendEntriesComposeEnabled(properties, false);
  }

  private static void segments(RaftProperties properties, ConsensusSettings settings) {
    LogMemory memory = new LogMemory(settings.heapBytes());
    SizeInBytes segment = SizeInBytes.valueOf(memory.segmentBytes(settings.segmentBytes()));
    if (segment.getSize() < settings.segmentBytes()) {
      LOG.warn(
          "raft.segment-size is {} MiB, which is too large for a heap of {} MiB: using {} MiB."
              + " Lower the setting or raise STELE_SERVER_HEAP or node.max-heap",
          settings.segmentBytes() >> 20,
          memory.heapBytes() >> 20,
          segment.getSize() >> 20);
    }
    Log.setSegmentSizeMax(properties, segment);
    Log.setPreallocatedSize(
        properties, segment.getSize() < PREALLOCATION.getSize() ? segment : PREALLOCATION);
    Log.setSegmentCacheSizeMax(properties, SizeInBytes.valueOf(memory.cacheBytes()));
    // At start Ratis loads this many segments, six by default, and ignores the size of the cache.
    Log.setSegmentCacheNumMax(properties, 1);
  }

  private static void flow(RaftProperties properties) {
    // Entries are capped at 2 MiB by the proposer: Ratis could not read a larger one back.
    Log.Appender.setBufferByteLimit(properties, LARGEST_APPEND);
    // Ratis asks for 8 bytes more than an append.
    Log.setWriteBufferSize(properties, SizeInBytes.valueOf(LARGEST_APPEND.getSize() + 8));
  }

  private static void snapshots(RaftProperties properties) {
    // The live store is the snapshot; it is flushed by the store, never by Ratis.
    RaftServerConfigKeys.Snapshot.setAutoTriggerEnabled(properties, false);
    RaftServerConfigKeys.Snapshot.setTriggerWhenStopEnabled(properties, false);
    // The same at every node, or installs end as CONF_MISMATCH: checkpoints are not Ratis's chunks.
    Log.Appender.setInstallSnapshotEnabled(properties, false);
    // LogPurger decides what is purged: nothing that some voter may still need.
    Log.setPurgeUptoSnapshotIndex(properties, false);
    Log.setPurgeGap(properties, 1);
    Log.setPurgePreservationLogNum(properties, 0);
  }

  private static void clientCaches(RaftProperties properties) {
    // Ratis would keep the reply to every entry for retries. A cache without a lifetime keeps none.
    RaftServerConfigKeys.RetryCache.setExpiryTime(properties, TimeDuration.ZERO);
  }

  private static TimeDuration time(Duration duration) {
    return TimeDuration.valueOf(duration.toMillis(), TimeUnit.MILLISECONDS);
  }
}
