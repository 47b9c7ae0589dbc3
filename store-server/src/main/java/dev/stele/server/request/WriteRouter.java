// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import dev.stele.server.admission.BodyChecks;
import dev.stele.server.admission.CallerQuotas;
import dev.stele.server.admission.StoreQuota;
import dev.stele.server.admission.StoreShares;
import dev.stele.server.admission.WriteAdmission;
import dev.stele.server.admission.WriteAdmission.Verdict;
import dev.stele.server.common.ModeFloor;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.IdempotentWrite;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Footprint;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Purpose;
import dev.stele.server.memory.Reservation;
import dev.stele.server.port.Caller;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.ReadIndex;
import dev.stele.server.port.Stage;
import dev.stele.server.port.StateStore;
import dev.stele.server.request.LeaderCall.Repeat;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Routes writes to the leader. The leader checks a write, proposes it to the log, and responds with
 * the outcome.
 */
public final class WriteRouter {

  /** How often a write that waits for a leader checks for one. */
  private static final Duration POLL_INTERVAL = Duration.ofMillis(10);

  /** The same for writes that may wait long, thousands of them at a time. */
  private static final Duration WAITING_POLL_INTERVAL = Duration.ofMillis(100);

  /** A response exists as the log's result, as a message, and encoded. */
  private static final int RESPONSE_COPIES = 2;

  private final ServerContext context;
  private final LeaderRetry retry;
  private final WriteAdmission admission;
  private final CallRights rights;
  private final CallerQuotas quotas;
  private final StoreShares shares;
  private final Executor readers;
  private final CheckQueues validations;
  private final CheckQueues largeChecks;

  private final boolean mayWait;

  /**
   * @param readers threads that may block on the store
   * @param validators check small bodies against their schemas
   * @param checkers run the checks that take much memory
   */
  WriteRouter(
      ServerContext context,
      LeaderRetry retry,
      WriteAdmission admission,
      Executor readers,
      Executor validators,
      Executor checkers) {
    this(
        context,
        retry,
        admission,
        new CallerQuotas(
            context.accesses(),
            context.ticker(),
            (caller, except) -> context.leases().heldBy(caller, except)),
        new StoreShares(
            context.ticker(),
            (caller, except) -> context.leases().heldBy(caller, except),
            () -> StoreQuota.bytes(context.store())),
        readers,
        new CheckQueues(validators),
        new CheckQueues(checkers),
        false);
  }

  private WriteRouter(
      ServerContext context,
      LeaderRetry retry,
      WriteAdmission admission,
      CallerQuotas quotas,
      StoreShares shares,
      Executor readers,
      CheckQueues validations,
      CheckQueues largeChecks,
      boolean mayWait) {
    this.context = context;
    this.retry = retry;
    this.admission = admission;
    this.quotas = quotas;
    this.shares = shares;
    this.rights = new CallRights(context.accesses());
    this.readers = readers;
    this.validations = validations;
    this.largeChecks = largeChecks;
    this.mayWait = mayWait;
  }

  /** A router for writes that may wait long before they are proposed. */
  WriteRouter waiting() {
    return new WriteRouter(
        context, retry, admission, quotas, shares, readers, validations, largeChecks, true);
  }

  public WriteAdmission admission() {
    return admission;
  }

  /**
   * Routes {@code command} to the leader.
   *
   * @param answer builds the response from the decision
   */
  public <R> CompletableFuture<CallResult<R>> write(
      Call call, Command command, Function<Result, CallResult<R>> answer) {

    return write(call, command, Optional.empty(), answer);
  }

  /** Checked before forwarding, because the leader may lack this node's {@code cluster.auth}. */
  private Optional<Refusal> lowersMode(Call call, Command command) {
    ModeFloor floor = context.accesses().floor();
    return floor.isAbove("open")
        ? new PermissionWrites(context.store(), floor, call.caller().principal())
            .modeRefusal(command.footprint())
        : Optional.empty();
  }

  /** The same; the leader does not propose the command before {@code gate}, if any, permits it. */
  public <R> CompletableFuture<CallResult<R>> write(
      Call call,
      Command command,
      Optional<ProposalGate> gate,
      Function<Result, CallResult<R>> answer) {
    Optional<Refusal> lowering = lowersMode(call, command);
    if (lowering.isPresent()) {
      return CompletableFuture.completedFuture(answer.apply(lowering.get()));
    }
    call.waits = mayWait;
    long responseBytes = RESPONSE_COPIES * command.maxAnswerBytes();
    if (responseBytes == 0) {
      int level = context.store().meta().featureLevel();
      call.batchable = !mayWait && gate.isEmpty() && level >= FeatureLevels.FORWARDED_BATCHES;
      call.streamable = level >= FeatureLevels.WRITE_IDS;
      return route(call, command, gate, answer);
    }
    // Once the write is proposed, its response can no longer be refused.
    Reservation reserved = call.memory().tryReserve(Purpose.RESPONSE, responseBytes);
    CompletableFuture<@Nullable Reservation> granted = new CompletableFuture<>();
    if (reserved == null) {
      call.memory()
          .reserve(Purpose.RESPONSE, responseBytes, call.memoryWait(), readers, granted::complete);
    } else {
      granted.complete(reserved);
    }
    return granted.thenCompose(held ->
        held == null
            ? CallResult.<R>now(Failure.noMemory(call.memory()))
            : route(call, command, gate, answer)
                .whenComplete((result, thrown) -> call.afterForwarding(held::close)));
  }

  private <R> CompletableFuture<CallResult<R>> route(
      Call call,
      Command command,
      Optional<ProposalGate> gate,
      Function<Result, CallResult<R>> answer) {
    return new LeaderCall<R>(
            context,
            retry,
            call,
            leader -> new LocalWrite<>(leader, call, command, gate, answer).enter(State.CHECKING),
            Repeat.NEVER,
            mayWait ? WAITING_POLL_INTERVAL : POLL_INTERVAL,
            () ->
                command.changesRules()
                    ? Optional.empty()
                    : Optional.of(new OwnResult<>(command::equals, answer)))
        .start();
  }

  /** The states of a write at the leader, in order. It skips those that do not apply. */
  private enum State {
    /** Permissions, quotas, kind policies and disk space are checked on the applied state. */
    CHECKING,
    /**
     * The check failed, and is repeated after a quorum check: a new or deposed leader may lack a
     * policy or permission that the caller has already seen.
     */
    RECHECKING,
    /**
     * The caller's lease quota is used up, and is checked again after a quorum check: a follower
     * may have acknowledged a release that this node has not applied.
     */
    RECOUNTING,
    /** A retry that the log has already decided must not wait at the gate again. */
    DEDUPLICATING,
    /** The write waits for its {@link ProposalGate}. */
    GATED,
    /** The write is queued for the log. */
    PROPOSING
  }

  /**
   * One write at the leader. It moves between threads, but only one works on it at a time.
   *
   * @param <R> the response
   */
  private final class LocalWrite<R> {
    private final LeaderCall<R> leaderCall;
    private final Call call;
    private final Command command;
    private final Optional<ProposalGate> gate;
    private final Function<Result, CallResult<R>> answer;

    private final BodyChecks bodyChecks;

    private State state = State.CHECKING;
    private Origin origin;

    /** Tells the gate that the outcome is known. Null unless it granted a permit. */
    private @Nullable Runnable settled;

    /** Whether the caller was charged for it. A check may be repeated. */
    private boolean charged;

    /** Whether the check failed, so that it is proposed only for its session's stored response. */
    private boolean replaysOnly;

    /** Frees its place in the caller's lease quota, before a refusal lets the caller try again. */
    private Runnable unreserve = () -> {};

    LocalWrite(
        LeaderCall<R> leaderCall,
        Call call,
        Command command,
        Optional<ProposalGate> gate,
        Function<Result, CallResult<R>> answer) {
      this.leaderCall = leaderCall;
      this.call = call;
      this.command = command;
      this.gate = gate;
      this.answer = answer;
      this.origin = call.source().origin();
      bodyChecks = new BodyChecks(() -> !call.cancelled() && call.remainingNanos() > 0);
    }

    void enter(State next) {
      state = next;
      switch (next) {
        case CHECKING -> check();
        case RECHECKING -> onFreshStore(this::check);
        case RECOUNTING ->
            onFreshStore(() -> context.leases().whenCounted(() -> on(readers, this::check)));
        case DEDUPLICATING -> deduplicate();
        case GATED -> await(gate.orElseThrow());
        case PROPOSING -> propose();
      }
    }

    /**
     * Runs the body checks on a thread that can afford their duration. The current thread may be an
     * event loop, which does the I/O of many connections.
     */
    private void check() {
      call.stages().enter(Stage.CHECK);
      Footprint footprint = command.footprint();
      Runnable check =
          () ->
              checked(
                  refusedToCaller(footprint)
                      .orElseGet(() -> admission.admit(footprint, bodyChecks)));
      boolean counts = shares.mayBlock(context.store(), command);
      switch (counts ? WriteAdmission.Effort.MUCH : admission.effort(footprint)) {
        case LITTLE -> check.run();
        case SOME -> on(readers, check);
        case VALIDATION -> on(validations.of(admission.checkedKinds(footprint)), check);
        case MUCH -> on(largeChecks.of(admission.checkedKinds(footprint)), check);
      }
    }

    /**
     * Why the caller may not do this. The check in the log is authoritative; this one only keeps
     * refused writes out of the log.
     */
    private Optional<Verdict> refusedToCaller(Footprint footprint) {
      Principal caller = call.caller().principal();
      Optional<Refusal> mistyped =
          new PermissionWrites(context.store(), context.accesses().floor(), caller)
              .refusal(footprint);
      Caller relay = call.source().relay();
      if (mistyped.isPresent() || (relay == null && context.store().meta().authRevision() == 0)) {
        return mistyped.map(Verdict.Refused::new);
      }
      try (StateStore.Snapshot snapshot = context.store().snapshot()) {
        Optional<Refusal> forbidden = rights.refusal(snapshot, caller, command);
        if (forbidden.isEmpty() && relay != null) {
          forbidden = rights.relayRefusal(snapshot, caller, relay, command);
        }
        Rights own = snapshot.rights(caller);
        if (forbidden.isEmpty() && snapshot.meta().authRevision() != 0) {
          forbidden = shares.refusal(snapshot, caller, own, command, footprint);
          forbidden.ifPresent(why -> context.accesses().denied(caller.name(), why.message()));
        }
        if (forbidden.isPresent() || charged) {
          return forbidden.map(Verdict.Refused::new);
        }
        charged = true;
        Optional<Verdict.OverBudget> over =
            gate.filter(ProposalGate::isQueued).isPresent()
                ? quotas.takeLease(caller, own, footprint, this::reserved)
                : quotas.take(caller, own, footprint, this::reserved);
        return over.map(it -> it);
      }
    }

    private void reserved(Runnable end) {
      unreserve = end;
      leaderCall.whenEnded(() -> context.leases().whenCounted(end));
    }

    private void checked(Verdict verdict) {
      replaysOnly = verdict instanceof Verdict.Refused;
      switch (verdict) {
        case Verdict.OverBudget over when state == State.CHECKING && isLeaseQuota(over) -> {
          unreserve.run();
          charged = false;
          enter(State.RECOUNTING);
        }
        case Verdict.OverBudget over -> {
          unreserve.run();
          leaderCall.fail(
              Failure.of(over.reason(), over.field(), over.message())
                  .retryAfter(over.retryAfter()));
        }
        case Verdict.Refused _ when state == State.CHECKING -> enter(State.RECHECKING);
        case Verdict.Refused refused when !wasDecided() -> {
          unreserve.run();
          leaderCall.complete(answer.apply(refused.refusal()));
        }
        case Verdict.Refused _, Verdict.Admitted _ -> {
          if (gate.isEmpty()) {
            enter(State.PROPOSING);
          } else {
            State waiting = command instanceof IdempotentWrite ? State.DEDUPLICATING : State.GATED;
            gate.get().tryPermit(call).ifPresentOrElse(this::granted, () -> enter(waiting));
          }
        }
      }
    }

    private boolean isLeaseQuota(Verdict.OverBudget over) {
      return over.reason() == Reason.LIMIT_REACHED
          && command.footprint().acquiredLease().isPresent();
    }

    /**
     * A leader that has applied all of its commits needs no quorum check for this. If it was
     * deposed, its gate sends the write to the next leader.
     */
    private void deduplicate() {
      Runnable lookUp = () -> enter(wasDecided() ? State.PROPOSING : State.GATED);
      Leadership.Standing standing = context.leadership().standing();
      if (standing.ready() && context.store().applied().index() >= standing.commitIndex()) {
        on(readers, lookUp);
      } else {
        onFreshStore(lookUp);
      }
    }

    /** Runs {@code next} on a reader's thread once the store is as fresh as for a read. */
    private void onFreshStore(Runnable next) {
      call.stages().enter(Stage.CONFIRM);
      leaderCall.then(
          context.readIndex().linearizable(call.deadlineNanos()),
          admitted -> {
            if (admitted instanceof ReadIndex.Denied denied) {
              notProposed(
                  new Proposal.NotProposed(denied.reason(), denied.message(), Duration.ZERO));
            } else {
              on(readers, next);
            }
          });
    }

    private void on(Executor threads, Runnable action) {
      try {
        threads.execute(() -> leaderCall.attempt(action));
      } catch (RejectedExecutionException e) {
        leaderCall.fail(ReadExecutor.STOPPING);
      }
    }

    /**
     * Whether the log has decided this write before. If so, the core repeats its response,
     * regardless of the current policies.
     */
    private boolean wasDecided() {
      try (StateStore.Snapshot snapshot = context.store().snapshot()) {
        return WriteAdmission.decidedBefore(command, snapshot);
      }
    }

    private void granted(ProposalGate.Granted permit) {
      settled = permit.settled();
      origin = permit.behind().orElse(origin);
      enter(State.PROPOSING);
    }

    private void await(ProposalGate asked) {
      call.stages().enter(mayWait ? Stage.WAIT : Stage.QUEUE);
      leaderCall.then(
          asked.permit(call),
          permit -> {
            switch (permit) {
              case ProposalGate.Granted granted -> granted(granted);
              case ProposalGate.Denied denied -> {
                unreserve.run();
                leaderCall.fail(denied.failure());
              }
              case ProposalGate.Elsewhere elsewhere -> leadsNoMore(elsewhere.message());
            }
          });
    }

    /**
     * A caller that has waited here retries at the next leader itself, with its remaining wait
     * time. If this node forwarded the request, it would ask for the full wait again.
     */
    private void leadsNoMore(String why) {
      if (context.leadership().role() == Leadership.Role.LEADER) {
        leaderCall.findLeaderAgain(why);
      } else {
        leaderCall.fail(Reason.NOT_LEADER, why);
      }
    }

    private void propose() {
      call.stages().enter(Stage.QUEUE);
      Caller caller = call.caller();
      Command write = gate.isPresent() ? gate.get().proposed(command) : command;
      Command sent =
          caller.kind() == Caller.Kind.ANONYMOUS
              ? write
              : CallerCommand.of(caller.principal(), write, context.store().meta());
      CompletableFuture<Proposal> proposal =
          context
              .log()
              .propose(sent, call.deadlineNanos(), origin, call.stages(), call.source().writeId());
      if (call.onQueued != null && !replaysOnly && !proposal.isDone()) {
        call.onQueued.run();
      } else {
        // If the caller cancels, a command that is still queued need not be proposed.
        call.cancelWith(proposal);
      }
      Runnable release = settled;
      if (release == null) {
        leaderCall.then(proposal, this::proposed);
        return;
      }
      CompletableFuture<Proposal> released = proposal.whenComplete((done, thrown) -> release.run());
      leaderCall.then(
          proposal,
          outcome -> {
            if (outcome instanceof Proposal.Decided(Result result)
                && gate.orElseThrow().waitsAgain(result)) {
              leaderCall.then(released, _ -> on(readers, () -> enter(State.GATED)));
            } else {
              proposed(outcome);
            }
          });
    }

    private void proposed(Proposal proposal) {
      switch (proposal) {
        case Proposal.Decided(Result result) -> {
          if (result instanceof Refusal) {
            unreserve.run();
          }
          if (context.store().meta().hasPermissions()) {
            AdminLog.decided(call.caller().principal(), command, result);
          }
          if (result instanceof Refusal no && no.details().containsKey(Refusal.TENANT)) {
            // An etcd client receives etcd's own error text, which does not name the tenant.
            context.accesses().denied(call.caller().name(), no.displayMessage());
          }
          leaderCall.complete(answer.apply(result));
        }
        case Proposal.Unknown unknown -> {
          Failure failure = Failure.of(Reason.OUTCOME_UNKNOWN, unknown.message());
          leaderCall.fail(call.remainingNanos() <= 0 ? failure.afterDeadline() : failure);
        }
        case Proposal.NotProposed notProposed -> notProposed(notProposed);
      }
    }

    private void notProposed(Proposal.NotProposed no) {
      if (no.equals(Proposal.NotProposed.NOT_FORMED)) {
        // This ends with the next commit. A client would back off for longer, or not retry at all.
        leaderCall.findLeaderAgain(no.message());
        return;
      }
      Failure failure = Failure.of(no.reason(), no.message()).retryAfter(no.retryAfter());
      leaderCall.complete(new CallResult.Failed<>(context.withLeader(failure)));
    }
  }
}
