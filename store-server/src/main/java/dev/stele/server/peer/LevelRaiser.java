// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.peer;

import dev.stele.server.common.WorkerThread;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.StateStore;
import dev.stele.server.request.ServerContext;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.ExecutionException;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * While this node leads, raises the cluster's feature level as far as every member supports it, and
 * reports what holds it back as {@link Alarm#FEATURE_LEVEL}. A level never decreases, so the thread
 * ends at the highest one.
 */
public final class LevelRaiser implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(LevelRaiser.class);

  /** The interval while the node's readiness waits for a raise. */
  private static final Duration STARTING_POLL = Duration.ofMillis(100);

  private static final Duration POLL = Duration.ofSeconds(1);
  private static final Duration PROPOSAL_TIMEOUT = Duration.ofSeconds(5);

  /** A leader of 1.2.0 never raises the level, and another may not reach all members. */
  private static final Duration FOLLOWER_WAIT = Duration.ofSeconds(5);

  private final ServerContext context;
  private final LevelSurvey survey;
  private final WorkerThread thread;

  /** Whether readiness has stopped waiting for a raise. It waits only once after a start. */
  private volatile boolean settled;

  private OptionalLong followsSinceNanos = OptionalLong.empty();

  private LevelRaiser(ServerContext context, LevelSurvey survey) {
    this.context = context;
    this.survey = survey;
    thread =
        new WorkerThread(
            "stele-level", this::step, context.faults(), "raising the feature level failed");
  }

  /** Starts the thread if it may have work. Close this before the API listener and the store. */
  public static LevelRaiser start(ServerContext context, LevelSurvey survey) {
    LevelRaiser raiser = new LevelRaiser(context, survey);
    if (context.membership().relay().isPresent() || isHighest(context.store().meta())) {
      raiser.settled = true;
    } else {
      raiser.thread.start();
    }
    return raiser;
  }

  private static boolean isHighest(StoreMeta meta) {
    return meta.featureLevel() >= Limits.FEATURE_LEVEL_MAX;
  }

  /**
   * Why a node that has just started is not ready: it would serve under old rules, although they
   * may be about to end. Any thread; never blocks.
   */
  public Optional<String> obstacle() {
    if (settled) {
      return Optional.empty();
    }
    int level = context.store().meta().featureLevel();
    return level < context.maxFeatureLevel()
        ? Optional.of("waits for the cluster to raise its feature level from " + level)
        : Optional.empty();
  }

  private long step() throws InterruptedException {
    StoreMeta meta = context.store().meta();
    Leadership.Standing standing = context.leadership().standing();
    boolean leads = standing.role() == Leadership.Role.LEADER;
    if (isHighest(meta) || !leads) {
      context.alarms().clear(Alarm.FEATURE_LEVEL);
    }
    if (isHighest(meta)) {
      settled = true;
      thread.close();
      return 0;
    }
    // A restored store chooses its epoch by the rules of its backup's level.
    if (meta.identity().isPresent()) {
      if (leads && standing.ready()) {
        return lead(meta);
      }
      if (!leads && !settled && standing.leader().isPresent()) {
        follow(meta);
      }
    }
    return (settled ? POLL : STARTING_POLL).toNanos();
  }

  private long lead(StoreMeta meta) throws InterruptedException {
    Optional<String> cause = blockers(meta);
    if (cause.isEmpty()) {
      cause = raise(meta);
    }
    if (cause.isEmpty()) {
      return 0;
    }
    report(
        "the cluster stays at feature level %s of %s: %s"
            .formatted(meta.featureLevel(), Limits.FEATURE_LEVEL_MAX, cause.get()));
    settled = true;
    return POLL.toNanos();
  }

  /** A follower repeats the leader's checks, to learn whether a raise is worth waiting for. */
  private void follow(StoreMeta meta) throws InterruptedException {
    long now = context.ticker().nanos();
    long since = followsSinceNanos.orElse(now);
    followsSinceNanos = OptionalLong.of(since);
    settled = now - since > FOLLOWER_WAIT.toNanos() || blockers(meta).isPresent();
  }

  /** What prevents the level after that of {@code meta}. */
  private Optional<String> blockers(StoreMeta meta) throws InterruptedException {
    Optional<String> members;
    try {
      members = survey.objections(meta.featureLevel() + 1, context.ticker().nanos()).get();
    } catch (ExecutionException e) {
      members = Optional.of("this node cannot read its own status: " + e.getCause());
    }
    return Stream.concat(members.stream(), reservedName(meta).stream())
        .reduce((some, next) -> some + "; " + next);
  }

  /** Decides the command on a snapshot, so that a blocked raise adds no entries to the log. */
  private Optional<String> reservedName(StoreMeta meta) {
    try (StateStore.Snapshot snapshot = context.store().snapshot()) {
      return snapshot.meta().featureLevel() == meta.featureLevel()
          ? refusal(
              command(meta).decide(snapshot, new Stamp(0, meta.storeTimeMillis(), 0)).result())
          : Optional.empty();
    }
  }

  /** Raises the level by one, or returns why that failed. */
  private Optional<String> raise(StoreMeta meta) throws InterruptedException {
    long deadlineNanos = context.ticker().nanos() + PROPOSAL_TIMEOUT.toNanos();
    Proposal proposal;
    try {
      proposal = context.log().propose(command(meta), deadlineNanos).get();
    } catch (ExecutionException e) {
      throw new IllegalStateException("a proposal completed exceptionally", e);
    }
    int level = context.store().meta().featureLevel();
    if (level > meta.featureLevel()) {
      LOG.atInfo()
          .addKeyValue("node", context.selfId())
          .log("raised the feature level to {}, which every member supports", level);
      context.alarms().clear(Alarm.FEATURE_LEVEL);
      return Optional.empty();
    }
    return switch (proposal) {
      case Proposal.Decided decided -> refusal(decided.result());
      case Proposal.NotProposed refused -> Optional.of(refused.message());
      case Proposal.Unknown unknown -> Optional.of(unknown.message());
    };
  }

  private static Command command(StoreMeta meta) {
    return CallerCommand.of(Principal.STORE, new RaiseFeatureLevel(meta.featureLevel() + 1), meta);
  }

  private static Optional<String> refusal(Result result) {
    return result instanceof Refusal refusal
        ? Optional.of(refusal.displayMessage())
        : Optional.empty();
  }

  private void report(String why) {
    String before = context.alarms().raised().get(Alarm.FEATURE_LEVEL);
    if (before != null && !before.equals(why)) {
      // An alarm logs only its first cause.
      LOG.atWarn().addKeyValue("node", context.selfId()).log(why);
    }
    context.alarms().raise(Alarm.FEATURE_LEVEL, why);
  }

  /** A raise that was already proposed may still take effect. */
  @Override
  public void close() {
    thread.interrupt();
  }
}
