// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.wire.route;

import com.google.protobuf.Message;
import dev.stele.server.admission.CallerQuotas;
import dev.stele.server.admission.WriteAdmission;
import dev.stele.server.admission.WriteAdmission.Verdict;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.Footprint;
import dev.stele.server.core.command.IdempotentWrite;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Caller;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.ReadIndex;
import dev.stele.server.port.StateStore;
import dev.stele.server.wire.call.Call;
import dev.stele.server.wire.call.CallResult;
import dev.stele.server.wire.call.Failure;
import dev.stele.server.wire.call.InFlightLimit;
import dev.stele.server.wire.route.LeaderCall.Repeat;
import dev.stele.server.wire.route.LeaderCall.Waiting;
import io.grpc.MethodDescriptor;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Has the leader decide writes. The leader checks a write, proposes it to the log, and answers with
 * what the log decided.
 */
public final class WriteRouter {

  /** How often a write that waits for a leader looks whether there is one now. */
  private static final Duration LOOK_EVERY = Duration.ofMillis(10);

  /** The same for writes that may wait long, thousands of them at a time. */
  private static final Duration LOOK_EVERY_PATIENT = Duration.ofMillis(100);

  /** Writes whose bodies wait to be checked, where that takes long. */
  public static final int CHECKS_MAX = 1_024;

  /** The most that checking the bodies of one write may take. */
  private static final Duration CHECK_TIME = Duration.ofSeconds(5);

  private final LeaderCall.Dependencies dependencies;
  private final ServerContext context;
  private final WriteAdmission admission;
  private final CallRights rights;
  private final CallerQuotas quotas;
  private final Executor readers;
  private final Executor checker;
  private final Waiting waiting;
  final InFlightLimit room =
      new InFlightLimit(LeaderCall.FORWARD_MAX_CALLS, LeaderCall.FORWARD_MAX_BYTES);

  /**
   * @param readers threads that may wait for the store
   * @param checker checks bodies where that takes long
   */
  public WriteRouter(
      LeaderCall.Dependencies dependencies,
      WriteAdmission admission,
      Executor readers,
      Executor checker) {
    this(
        dependencies,
        admission,
        new CallerQuotas(
            dependencies.context().accesses(),
            dependencies.context().ticker(),
            (caller, except) -> dependencies.context().leases().heldBy(caller, except)),
        readers,
        checker,
        LOOK_EVERY);
  }

  private WriteRouter(
      LeaderCall.Dependencies dependencies,
      WriteAdmission admission,
      CallerQuotas quotas,
      Executor readers,
      Executor checker,
      Duration lookEvery) {
    this.dependencies = dependencies;
    this.context = dependencies.context();
    this.admission = admission;
    this.quotas = quotas;
    this.rights = new CallRights(context.accesses());
    this.readers = readers;
    this.checker = checker;
    this.waiting = new Waiting(lookEvery, Optional.of(room));
  }

  /**
   * A second router, with as much room again, for writes that may wait long before they are
   * proposed: they take no room from the others.
   */
  public WriteRouter patient() {
    return new WriteRouter(dependencies, admission, quotas, readers, checker, LOOK_EVERY_PATIENT);
  }

  public WriteAdmission admission() {
    return admission;
  }

  /**
   * Has the leader decide {@code command}.
   *
   * @param method that brought the command; it is called at the leader if another node leads
   * @param answer makes the method's response from the decision
   */
  public <R extends Message> CompletableFuture<CallResult<R>> write(
      Call call,
      MethodDescriptor<?, R> method,
      Command command,
      Function<Result, CallResult<R>> answer) {
    return write(call, method, command, Optional.empty(), answer);
  }

  /** The same; the leader does not propose the command before {@code gate}, if any, permits it. */
  public <R extends Message> CompletableFuture<CallResult<R>> write(
      Call call,
      MethodDescriptor<?, R> method,
      Command command,
      Optional<ProposalGate> gate,
      Function<Result, CallResult<R>> answer) {
    return new LeaderCall<>(
            dependencies,
            call,
            method,
            leader -> new LocalWrite<>(leader, call, command, gate, answer).check(),
            Repeat.NEVER,
            waiting)
        .start();
  }

  /**
   * One write at the node that leads. Each step begins after the one before it has ended.
   *
   * @param <R> the response
   */
  private final class LocalWrite<R extends Message> {
    private final LeaderCall<R> leaderCall;
    private final Call call;
    private final Command command;
    private final Optional<ProposalGate> gate;
    private final Function<Result, CallResult<R>> answer;

    /** Whether the caller was charged for it. A check may be repeated. */
    private boolean charged;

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
    }

    /** Only the leader checks a write: another node may still have an older policy of its kind. */
    void check() {
      check(this::checked);
    }

    /**
     * Has the bodies checked by a thread that has the time for it. This one may be an event loop,
     * which moves the bytes of many connections.
     */
    private void check(Consumer<Verdict> next) {
      Footprint footprint = command.footprint();
      Runnable check =
          () ->
              next.accept(
                  refusedToCaller(footprint)
                      .orElseGet(() -> admission.admit(footprint, mayGoOn())));
      switch (admission.effort(footprint)) {
        case LITTLE -> check.run();
        case SOME -> onReader(check);
        case MUCH -> on(checker, check, "too many writes wait for their bodies to be checked");
      }
    }

    /** Why the caller may not do this. The log has the last word; this keeps refusals out of it. */
    private Optional<Verdict> refusedToCaller(Footprint footprint) {
      Principal caller = call.caller().principal();
      Optional<Refusal> mistyped = new PermissionWrites(context.store(), caller).refusal(footprint);
      if (mistyped.isPresent() || context.store().meta().authRevision() == 0) {
        return mistyped.map(Verdict.Refused::new);
      }
      try (StateStore.Snapshot snapshot = context.store().snapshot()) {
        Optional<Refusal> forbidden = rights.refusal(snapshot, caller, command);
        if (forbidden.isPresent() || charged) {
          return forbidden.map(Verdict.Refused::new);
        }
        charged = true;
        return quotas.take(caller, snapshot.rights(caller), footprint).map(over -> over);
      }
    }

    /** Whether the caller still waits, and the check has not taken too long. */
    private BooleanSupplier mayGoOn() {
      long end = context.ticker().nanos() + CHECK_TIME.toNanos();
      return () ->
          !call.cancelled() && call.remainingNanos() > 0 && context.ticker().nanos() - end < 0;
    }

    private void checked(Verdict verdict) {
      if (verdict instanceof Verdict.Admitted) {
        awaitPermit();
      } else if (verdict instanceof Verdict.OverBudget over) {
        fail(over);
      } else if (leaderCall.reserveRoom()) {
        // A leader that was deposed, or is not ready yet, may not have a policy that the caller has
        // seen. So the refusal counts only if it stands on a fresh state.
        onFreshStore(() -> check(this::checkedAgain));
      }
    }

    /** Runs {@code next} on a reader's thread once the store is as fresh as for a read. */
    private void onFreshStore(Runnable next) {
      leaderCall.then(
          context.readIndex().linearizable(call.deadlineNanos()),
          admitted -> {
            if (admitted instanceof ReadIndex.Denied denied) {
              notProposed(
                  new Proposal.NotProposed(denied.reason(), denied.message(), Duration.ZERO));
            } else {
              onReader(next);
            }
          });
    }

    private void onReader(Runnable action) {
      on(readers, action, "no reader is free to look at the store");
    }

    private void on(Executor threads, Runnable action, String whyNot) {
      try {
        threads.execute(() -> leaderCall.attempt(action));
      } catch (RejectedExecutionException e) {
        leaderCall.fail(Failure.of(Reason.OVERLOADED, whyNot));
      }
    }

    private void checkedAgain(Verdict verdict) {
      if (verdict instanceof Verdict.Refused refused && !wasDecided()) {
        leaderCall.complete(answer.apply(refused.refusal()));
      } else if (verdict instanceof Verdict.OverBudget over) {
        fail(over);
      } else {
        awaitPermit();
      }
    }

    /**
     * Whether the log has decided this write before. Then the core repeats its answer, whatever the
     * policies say now.
     */
    private boolean wasDecided() {
      try (StateStore.Snapshot snapshot = context.store().snapshot()) {
        return WriteAdmission.decidedBefore(command, snapshot);
      }
    }

    private void fail(Verdict.OverBudget over) {
      leaderCall.fail(
          Failure.of(over.reason(), over.field(), over.message()).retryAfter(over.retryAfter()));
    }

    /**
     * Waits for the gate if there is one. A retry of a write that was decided does not wait: its
     * answer is known, and the caller may already have what it would wait for.
     */
    private void awaitPermit() {
      if (gate.isEmpty()) {
        CompletableFuture<Proposal> unused = propose();
      } else if (command instanceof IdempotentWrite) {
        onFreshStore(
            () -> {
              if (wasDecided()) {
                CompletableFuture<Proposal> unused = propose();
              } else {
                await(gate.get());
              }
            });
      } else {
        await(gate.get());
      }
    }

    private void await(ProposalGate asked) {
      leaderCall.then(
          asked.permit(call),
          permit -> {
            if (permit instanceof ProposalGate.Granted granted) {
              CompletableFuture<Proposal> unused =
                  propose().whenComplete((done, thrown) -> granted.settled().run());
            } else if (permit instanceof ProposalGate.Denied denied) {
              leaderCall.fail(denied.failure());
            } else if (permit instanceof ProposalGate.Elsewhere elsewhere) {
              leadsNoMore(elsewhere.message());
            }
          });
    }

    /**
     * A caller that has waited here goes to the next leader itself, and tells it how long it may
     * still wait. Forwarded by this node, its request would ask for the whole wait again.
     */
    private void leadsNoMore(String why) {
      if (context.leadership().role() == Leadership.Role.LEADER) {
        leaderCall.findLeaderAgain(why);
      } else {
        leaderCall.fail(Reason.NOT_LEADER, why);
      }
    }

    private CompletableFuture<Proposal> propose() {
      Caller caller = call.caller();
      Command sent =
          caller.kind() == Caller.Kind.ANONYMOUS
              ? command
              : CallerCommand.of(caller.principal(), command, context.store().meta());
      CompletableFuture<Proposal> proposal =
          context.log().propose(sent, call.deadlineNanos(), call.source().origin());
      // If nobody waits for the answer, a command that is still in the queue need not be proposed.
      call.onCancel(() -> proposal.cancel(false));
      leaderCall.then(proposal, this::proposed);
      return proposal;
    }

    private void proposed(Proposal proposal) {
      if (proposal instanceof Proposal.Decided decided) {
        if (context.store().meta().hasPermissions()) {
          AdminLog.decided(call.caller().principal(), command, decided.result());
        }
        leaderCall.complete(answer.apply(decided.result()));
      } else if (proposal instanceof Proposal.Unknown unknown) {
        Failure failure = Failure.of(Reason.OUTCOME_UNKNOWN, unknown.message());
        leaderCall.fail(call.remainingNanos() <= 0 ? failure.afterDeadline() : failure);
      } else {
        notProposed((Proposal.NotProposed) proposal);
      }
    }

    private void notProposed(Proposal.NotProposed no) {
      Failure failure = Failure.of(no.reason(), no.message()).retryAfter(no.retryAfter());
      leaderCall.complete(new CallResult.Failed<>(dependencies.headers().withLeader(failure)));
    }
  }
}
