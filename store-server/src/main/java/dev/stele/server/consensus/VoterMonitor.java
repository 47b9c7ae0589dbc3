// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.server.consensus.ratis.ClusterConfiguration.Progress;
import dev.stele.server.consensus.readindex.RaftView.Voters;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Alarms;
import dev.stele.server.port.Leadership.Role;
import dev.stele.server.port.Leadership.Standing;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.RaftIds;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.MultiGauge.Row;
import io.micrometer.core.instrument.Tags;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reports the voters that are down, and how many more may fail. The evidence is the responses to
 * the leader's appends and heartbeats, so the monitor sends nothing. A voter that has lost its data
 * or is quarantined gives no such response.
 *
 * <p>A value that this node does not know has no series.
 */
final class VoterMonitor {
  /** Longer than an election, or the restart of a process. */
  private static final long MIN_TIMEOUT_MILLIS = 10_000;

  /** Shorter than half of any timeout, so no voter can go from responsive to down in between. */
  private static final long QUIET_MILLIS = 2_000;

  private final String self;
  private final long timeoutMillis;
  private final Supplier<Progress> progress;
  private final Function<String, Optional<NodeAddress>> addresses;
  private final BooleanSupplier usesRaft;
  private final Alarms alarms;
  private final MultiGauge count;
  private final MultiGauge up;
  private final MultiGauge tolerated;

  /** When this leader began to watch each voter, by Raft id. */
  private final Map<String, Long> watchedSince = new HashMap<>();

  /** This leader's commit index by the time of each check, as far back as the timeout. */
  private final NavigableMap<Long, Long> committed = new TreeMap<>();

  private long term = -1;
  private long checkedMillis;
  private long runningSinceMillis;
  private long keepsAlarmUntilMillis = Long.MIN_VALUE;
  private boolean isClosed;
  private @Nullable Quiet quiet;
  private volatile Report report = new Report(0, Map.of(), OptionalInt.empty());

  /**
   * @param isUp by node id, for each voter whose state is known
   */
  private record Report(int voters, Map<String, Boolean> isUp, OptionalInt tolerated) {}

  /** At this time, every voter had lately responded, and had committed {@code commitIndex}. */
  private record Quiet(Voters voters, long commitIndex, long atMillis) {
    boolean holds(Standing standing, Voters now, long nowMillis) {
      return nowMillis - atMillis < QUIET_MILLIS
          && standing.role() == Role.LEADER
          && standing.commitIndex() == commitIndex
          && now.equals(voters);
    }
  }

  /**
   * @param self this node's Raft id
   * @param progress of the followers, at the leader
   * @param addresses by node id
   * @param usesRaft false while this node refuses Raft connections, and so cannot hear a leader
   */
  VoterMonitor(
      String self,
      Duration electionTimeout,
      Supplier<Progress> progress,
      Function<String, Optional<NodeAddress>> addresses,
      BooleanSupplier usesRaft,
      Alarms alarms,
      MeterRegistry meters) {
    this.self = self;
    this.timeoutMillis = Math.max(MIN_TIMEOUT_MILLIS, 2 * electionTimeout.toMillis());
    this.progress = progress;
    this.addresses = addresses;
    this.usesRaft = usesRaft;
    this.alarms = alarms;
    this.count =
        MultiGauge.builder("stele.voters")
            .description("Number of voters in this node's Raft configuration")
            .register(meters);
    this.up =
        MultiGauge.builder("stele.voter.up")
            .description("1 if the voter responds on its Raft port, 0 if it is down; leader only")
            .register(meters);
    this.tolerated =
        MultiGauge.builder("stele.failures.tolerated")
            .description(
                "How many more voters can fail without a loss of the quorum; at the leader, and 0"
                    + " at a voter that has had no leader for 10 s")
            .register(meters);
  }

  /** Called a few times a second, once the cluster has formed. */
  synchronized void check(Standing standing, Voters voters, long nowMillis) {
    if (isClosed) {
      return;
    }
    // A node that has just started, or was paused, has not been able to hear its peers.
    boolean wasAway = term < 0 || nowMillis - checkedMillis > timeoutMillis / 2;
    if (wasAway) {
      runningSinceMillis = nowMillis;
    }
    if (wasAway || standing.term() != term) {
      watchedSince.clear();
      committed.clear();
      quiet = null;
    }
    term = standing.term();
    checkedMillis = nowMillis;
    if (quiet != null && quiet.holds(standing, voters, nowMillis)) {
      return;
    }
    quiet = null;
    publish(
        standing.role() == Role.LEADER
            ? asLeader(standing, voters, nowMillis)
            : asFollower(standing, voters, nowMillis));
  }

  private Report asLeader(Standing standing, Voters voters, long nowMillis) {
    Set<String> all = new HashSet<>(voters.current());
    all.addAll(voters.previous());
    Progress followers = progress.get();
    Map<String, Boolean> isUp = verdicts(all, followers.silentMillis(), nowMillis);
    List<String> down =
        isUp.keySet().stream()
            .filter(id -> !isUp.getOrDefault(id, true))
            .map(this::withAddress)
            .toList();
    boolean knowsAll = all.stream().map(RaftIds::node).allMatch(isUp::containsKey);
    long due = dueIndex(standing.commitIndex(), nowMillis);
    Predicate<String> responds = id -> isUp.getOrDefault(RaftIds.node(id), false);
    Predicate<String> keepsUp =
        id -> id.equals(self) || followers.commits().getOrDefault(id, -1L) >= due;
    int spare = spare(voters, responds.and(keepsUp));
    // A new leader cannot tell a brief lag from a lasting one.
    boolean knowsLag =
        nowMillis - committed.firstKey() >= timeoutMillis || spare == spare(voters, responds);
    if (!down.isEmpty()) {
      alarms.raise(
          Alarm.VOTER_DOWN,
          "no response on the Raft port of %s for over %s s; %s of %s voters can still fail without a loss of the quorum"
              .formatted(
                  String.join(", ", down), timeoutMillis / 1_000, spare, voters.current().size()));
      // The next leader needs a whole timeout to find the same voters down.
      keepsAlarmUntilMillis = nowMillis + 2 * timeoutMillis;
    } else if (knowsAll) {
      keepsAlarmUntilMillis = Long.MIN_VALUE;
    }
    clearIfOver(nowMillis);
    if (knowsAll && all.stream().allMatch(id -> isQuiet(id, followers, standing))) {
      quiet = new Quiet(voters, standing.commitIndex(), nowMillis);
    }
    return new Report(
        voters.current().size(),
        isUp,
        knowsAll && knowsLag ? OptionalInt.of(spare) : OptionalInt.empty());
  }

  private boolean isQuiet(String voter, Progress followers, Standing standing) {
    return voter.equals(self)
        || (followers.silentMillis().getOrDefault(voter, Long.MAX_VALUE) < timeoutMillis / 2
            && followers.commits().getOrDefault(voter, -1L) >= standing.commitIndex());
  }

  /**
   * Returns the leader's commit index of one timeout ago. A voter below that index could not keep
   * writes going, whereas a lag in entries would vary with the load.
   */
  private long dueIndex(long commitIndex, long nowMillis) {
    committed.put(nowMillis, commitIndex);
    Long dueMillis = committed.floorKey(nowMillis - timeoutMillis);
    if (dueMillis != null) {
      committed.headMap(dueMillis).clear();
    }
    return committed.firstEntry().getValue();
  }

  /** A generated node id, as under etcd's flags, means nothing to an operator. */
  private String withAddress(String node) {
    return node + addresses.apply(node).map(it -> " (" + it.raft() + ")").orElse("");
  }

  /**
   * A new leader counts each follower's silence from its election. So a voter is up only once it
   * has responded since then, and down only after it has been watched for the whole timeout.
   */
  private Map<String, Boolean> verdicts(
      Set<String> voters, Map<String, Long> silence, long nowMillis) {
    watchedSince.keySet().retainAll(voters);
    Map<String, Boolean> isUp = new TreeMap<>();
    for (String voter : voters) {
      long watched = nowMillis - watchedSince.computeIfAbsent(voter, _ -> nowMillis);
      // Null if this node has just stopped leading.
      Long silent = silence.get(voter);
      if (voter.equals(self) || (silent != null && silent < Math.min(watched, timeoutMillis))) {
        isUp.put(RaftIds.node(voter), true);
      } else if (silent != null && watched >= timeoutMillis) {
        isUp.put(RaftIds.node(voter), false);
      }
    }
    return isUp;
  }

  /** During a change of the voters, a quorum of both the old and the new ones is needed. */
  private static int spare(Voters voters, Predicate<String> counts) {
    return Stream.of(voters.current(), voters.previous())
        .filter(set -> !set.isEmpty())
        .mapToInt(set -> {
          long up = set.stream().filter(counts).count();
          return Math.max(0, (int) up - (set.size() / 2 + 1));
        })
        .min()
        .orElse(0);
  }

  private Report asFollower(Standing standing, Voters voters, long nowMillis) {
    int size = voters.current().size();
    long leaderless = Math.min(standing.contactAgeMillis(), nowMillis - runningSinceMillis);
    if (leaderless < timeoutMillis
        || !voters.current().contains(self)
        || !usesRaft.getAsBoolean()) {
      clearIfOver(nowMillis);
      return new Report(size, Map.of(), OptionalInt.empty());
    }
    keepsAlarmUntilMillis = Long.MIN_VALUE;
    alarms.raise(
        Alarm.VOTER_DOWN,
        "this node has had no leader for over %s s; an election needs %s of the %s voters"
            .formatted(timeoutMillis / 1_000, size / 2 + 1, size));
    return new Report(size, Map.of(), OptionalInt.of(0));
  }

  private void clearIfOver(long nowMillis) {
    if (nowMillis >= keepsAlarmUntilMillis) {
      alarms.clear(Alarm.VOTER_DOWN);
    }
  }

  /** Rows read their own values, because a row that is replaced during a scrape appears twice. */
  private void publish(Report next) {
    if (next.equals(report)) {
      return;
    }
    report = next;
    count.register(next.voters() > 0 ? single(() -> report.voters()) : List.of(), false);
    tolerated.register(
        next.tolerated().isPresent()
            ? single(
                () -> report.tolerated().stream().asDoubleStream().findAny().orElse(Double.NaN))
            : List.of(),
        false);
    up.register(
        next.isUp().keySet().stream()
            .<Row<?>>map(id -> Row.of(Tags.of("peer", id), () -> upValue(id)))
            .toList(),
        false);
  }

  private static List<Row<?>> single(Supplier<Number> value) {
    return List.of(Row.of(Tags.empty(), value));
  }

  private double upValue(String node) {
    Boolean isUp = report.isUp().get(node);
    return isUp == null ? Double.NaN : isUp ? 1 : 0;
  }

  /** Removes the metrics, because the registry may outlive this node. */
  synchronized void close() {
    isClosed = true;
    publish(new Report(0, Map.of(), OptionalInt.empty()));
  }
}
