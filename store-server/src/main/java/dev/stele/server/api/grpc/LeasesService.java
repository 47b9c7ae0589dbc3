// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import dev.stele.proto.v1.AcquireLeaseRequest;
import dev.stele.proto.v1.AcquireLeaseResponse;
import dev.stele.proto.v1.GetLeaseRequest;
import dev.stele.proto.v1.GetLeaseResponse;
import dev.stele.proto.v1.HandOverLeaseRequest;
import dev.stele.proto.v1.HandOverLeaseResponse;
import dev.stele.proto.v1.Lease;
import dev.stele.proto.v1.ListLeasesRequest;
import dev.stele.proto.v1.ListLeasesResponse;
import dev.stele.proto.v1.ReleaseLeaseRequest;
import dev.stele.proto.v1.ReleaseLeaseResponse;
import dev.stele.proto.v1.RenewLeaseRequest;
import dev.stele.proto.v1.RenewLeaseResponse;
import dev.stele.server.api.grpc.parse.LeaseParser;
import dev.stele.server.api.grpc.parse.SessionParser;
import dev.stele.server.common.RetryDelay;
import dev.stele.server.common.SharedSlots;
import dev.stele.server.core.auth.Share;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.IdempotentWrite;
import dev.stele.server.core.command.LeaseCommands.AcquireLease;
import dev.stele.server.core.command.LeaseCommands.HandOverLease;
import dev.stele.server.core.command.LeaseCommands.LeaseEnded;
import dev.stele.server.core.command.LeaseCommands.ReleaseLease;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.kind.LeaseRecord;
import dev.stele.server.core.kind.LeaseState;
import dev.stele.server.core.kind.Leases;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.kind.SessionTag;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.view.FactPage;
import dev.stele.server.core.view.View;
import dev.stele.server.lease.LeaseRequests;
import dev.stele.server.lease.Renewal;
import dev.stele.server.port.Caller;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Ticker;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.LeaderCall.Repeat;
import dev.stele.server.request.ProposalGate;
import dev.stele.server.request.ReadConsistency;
import dev.stele.server.request.ReadExecutor;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.RequestLayer;
import dev.stele.server.request.WriteRouter;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;

/** Serves the leases. The leader answers all calls: only it knows a lease's remaining TTL. */
public final class LeasesService {
  private final RequestLayer requests;
  private final ResponseHeaders headers;
  private final WriteRouter writes;

  private final ReadExecutor reads;
  private final LeaseRequests leases;

  /** For acquisitions that wait. */
  private final WriteRouter waitingWrites;

  private final LeaseWaits waits;

  public LeasesService(RequestLayer requests, ResponseHeaders headers) {
    this.requests = requests;
    this.headers = headers;
    this.writes = requests.writes();
    this.reads = requests.reads();
    this.leases = requests.context().leases();
    this.waitingWrites = requests.waitingWrites();
    waits = new LeaseWaits(leases, requests.context().ticker(), requests.context()::share);
  }

  /** Acquires a lease, or waits for it if the request allows it. */
  public CompletableFuture<CallResult<AcquireLeaseResponse>> acquire(
      Call call, AcquireLeaseRequest request) {
    headers.check(request.getHeader());
    LeaseParser.Acquire acquire = LeaseParser.acquire(request);
    AcquireLease command = acquire.command();
    WriteRouter router = acquire.waitNanos() == 0 ? writes : waitingWrites;
    boolean isTentative =
        acquire.waitNanos() > 0 && headers.featureLevel() >= FeatureLevels.TENTATIVE_ACQUISITIONS;
    return router.write(
        call,
        SessionParser.once(request.getHeader(), isTentative ? command.tentative() : command),
        waits.of(acquire).or(() -> waits.ofForwarded(call, command)),
        ResponseMessages.answer(
            AcquireLease.Acquired.class,
            (acquired, duplicate) ->
                AcquireLeaseResponse.newBuilder()
                    .setHeader(headers.current())
                    .setName(command.name())
                    .setToken(acquired.token())
                    .setTtlMillis(command.ttlMillis())
                    .setDuplicate(duplicate)
                    .build()));
  }

  public CompletableFuture<CallResult<ReleaseLeaseResponse>> release(
      Call call, ReleaseLeaseRequest request) {
    headers.check(request.getHeader());
    ReleaseLease command = LeaseParser.release(request);
    call.onQueued(() -> leases.releasing(command.lease(), call.source().origin()));
    return writes.write(
        call,
        SessionParser.once(request.getHeader(), command),
        ResponseMessages.answer(
            LeaseEnded.class,
            (ended, duplicate) ->
                ReleaseLeaseResponse.newBuilder()
                    .setHeader(headers.current())
                    .setRevision(ended.revision())
                    .setDuplicate(duplicate)
                    .build()));
  }

  public CompletableFuture<CallResult<HandOverLeaseResponse>> handOver(
      Call call, HandOverLeaseRequest request) {
    headers.check(request.getHeader());
    return writes.write(
        call,
        SessionParser.once(request.getHeader(), LeaseParser.handOver(request)),
        ResponseMessages.answer(
            HandOverLease.HandedOver.class,
            (handedOver, duplicate) ->
                HandOverLeaseResponse.newBuilder()
                    .setHeader(headers.current())
                    .setToken(handedOver.token())
                    .setDuplicate(duplicate)
                    .build()));
  }

  public CompletableFuture<CallResult<RenewLeaseResponse>> renew(
      Call call, RenewLeaseRequest request) {
    headers.checkRead(request.getHeader());
    LeaseRef lease = LeaseParser.renew(request);
    call.forwardWithVoteOf(requests.context().peerQueries());
    return requests.atLeader(call, Repeat.READ, () -> renew(call, lease));
  }

  private CompletableFuture<CallResult<RenewLeaseResponse>> renew(Call call, LeaseRef lease) {
    ReadExecutor.SnapshotStep<RenewLeaseResponse> step =
        snapshot -> {
          reads.rights().requireRenewal(snapshot, call, lease);
          return leases
              .renew(lease, call.source().vote(), call.deadlineNanos())
              .thenApply(this::renewalAnswer);
        };
    try (StateStore.Snapshot snapshot = requests.context().store().snapshot()) {
      return step.begin(snapshot);
    } catch (RefusedException forbidden) {
      // A new or deposed leader may not have applied the caller's permission yet.
      return reads.begin(call, new ReadConsistency.Linearizable(), step);
    }
  }

  private CallResult<RenewLeaseResponse> renewalAnswer(Renewal renewal) {
    return switch (renewal) {
      case Renewal.Renewed renewed ->
          new CallResult.Given<>(
              RenewLeaseResponse.newBuilder()
                  .setHeader(headers.current())
                  .setTtlMillis(renewed.ttlMillis())
                  .build());
      case Renewal.Lost lost ->
          new CallResult.Failed<>(Failure.of(Reason.FENCED, "lease", lost.message()));
      case Renewal.NotConfirmed not ->
          new CallResult.Failed<>(headers.withLeader(Failure.of(not.reason(), not.message())));
    };
  }

  public CompletableFuture<CallResult<GetLeaseResponse>> get(Call call, GetLeaseRequest request) {
    headers.checkRead(request.getHeader());
    Key key = LeaseParser.get(request);
    return requests.atLeader(
        call,
        Repeat.READ,
        () ->
            reads.read(
                call,
                new ReadConsistency.Linearizable(),
                snapshot -> {
                  reads.rights().requireRead(snapshot, call, key, "name");
                  GetLeaseResponse.Builder response =
                      GetLeaseResponse.newBuilder().setHeader(headers.header(snapshot.meta()));
                  snapshot.fact(key).ifPresent(fact -> response.setLease(lease(snapshot, fact)));
                  return response.build();
                }));
  }

  public CompletableFuture<CallResult<ListLeasesResponse>> list(
      Call call, ListLeasesRequest request) {
    headers.checkRead(request.getHeader());
    LeaseParser.Listing listing = LeaseParser.list(request);
    return requests.atLeader(
        call,
        Repeat.READ,
        () ->
            reads.readPage(
                call,
                new ReadConsistency.Linearizable(),
                snapshot -> {
                  reads.rights().requireRead(snapshot, call, listing.range());
                  FactPage page = FactPage.read(snapshot, listing.range(), listing.limit(), false);
                  ListLeasesResponse.Builder response =
                      ListLeasesResponse.newBuilder()
                          .setHeader(headers.header(snapshot.meta()))
                          .setMore(page.more());
                  page.facts().forEach(fact -> response.addLeases(lease(snapshot, fact)));
                  return response.build();
                }));
  }

  private Lease lease(View view, Fact fact) {
    String name = fact.key().name();
    LeaseRecord record = Leases.record(fact);
    LeaseState leaseState = view.leaseState(name);
    long token = fact.modRevision();
    // A lease that the lease manager does not track yet was just acquired, or is timed from its
    // checkpoint.
    long remainingMillis =
        leases
            .remainingMillis(new LeaseRef(name, token))
            .orElse(leaseState.checkpointMillis().orElse(record.ttlMillis()));
    return Lease.newBuilder()
        .setName(name)
        .setHolder(record.holder())
        .setToken(token)
        .setTtlMillis(record.ttlMillis())
        .setRemainingMillis(remainingMillis)
        .setMetadata(ResponseMessages.bytes(record.metadata()))
        .setBoundFacts(leaseState.boundFacts())
        .setWaiters(leases.waiters(name))
        .build();
  }

  /**
   * Acquisitions that wait for their lease in the leader's queue. None is proposed before its turn.
   * If the lease is held even then, because a caller that did not wait was faster or the release
   * failed, the acquisition returns to its place. Below {@link
   * FeatureLevels#TENTATIVE_ACQUISITIONS}, a session has stored that rejection, which ends the
   * wait.
   *
   * <p>An acquisition whose wait has timed out is still proposed, and is not tentative, so that the
   * log decides it. That makes the rejection final: an earlier attempt still in flight to this node
   * cannot acquire a lease without the caller's knowledge. Thread-safe.
   */
  static final class LeaseWaits {
    /** Time reserved for the log's final decision, capped at a tenth of the call's timeout. */
    static final Duration DECISION_TIME_MAX = Duration.ofMillis(250);

    private static final int DECISION_TIME_PART = 10;

    private final LeaseRequests leases;
    private final Ticker ticker;
    private final LongAdder served = new LongAdder();
    private final RetryDelay retryDelay = new RetryDelay(served);

    /** Writes that have reached their turn and await the log's decision. */
    private final Map<Attempt, LeaseRequests.Turn.Yours> deciding = new ConcurrentHashMap<>();

    /** The latest attempt of each write that waits for its turn. */
    private final Map<Attempt, Wait> queued = new ConcurrentHashMap<>();

    private final AtomicLong arrivals = new AtomicLong();
    private final Function<Caller, Share> shares;
    private final SharedSlots waiters = new SharedSlots(LeaseRequests.MAX_WAITERS_ALL);

    LeaseWaits(LeaseRequests leases, Ticker ticker, Function<Caller, Share> shares) {
      this.leases = leases;
      this.ticker = ticker;
      this.shares = shares;
    }

    /** Identifies a write of a session. Its retries compare equal. */
    private record Attempt(SessionId session, long sequence) {
      static Optional<Attempt> of(Optional<SessionTag> tag) {
        return tag.map(it -> new Attempt(it.id(), it.sequence()));
      }
    }

    /** The gate that {@code acquire} waits at; empty if it does not wait. */
    Optional<ProposalGate> of(LeaseParser.Acquire acquire) {
      return acquire.waitNanos() == 0
          ? Optional.empty()
          : Optional.of(new Wait(acquire, ticker.nanos()));
    }

    /** The gate of an acquisition that does not wait; empty if only this node can answer it. */
    Optional<ProposalGate> ofForwarded(Call call, AcquireLease command) {
      return call.source().writeId() == null
          ? Optional.empty()
          : Optional.of(new NoWait(leases, command.name()));
    }

    /**
     * Proposes an acquisition at once, but keeps a place in the queue until this node has applied
     * it. A follower may acknowledge the acquisition earlier, and the next caller would otherwise
     * get a turn for a lease that is held.
     */
    private record NoWait(LeaseRequests leases, String name) implements ProposalGate {
      @Override
      public Optional<Granted> tryPermit(Call call) {
        CompletableFuture<LeaseRequests.Turn> place =
            leases.awaitTurn(name, Optional.empty(), 0, call.deadlineNanos());
        return Optional.of(new Granted(() -> leave(place)));
      }

      @Override
      public CompletableFuture<Permit> permit(Call call) {
        return CompletableFuture.completedFuture(tryPermit(call).orElseThrow());
      }

      private static void leave(CompletableFuture<LeaseRequests.Turn> place) {
        if (!place.cancel(false) && place.join() instanceof LeaseRequests.Turn.Yours turn) {
          turn.done().run();
        }
      }
    }

    private final class Wait implements ProposalGate {
      private final LeaseParser.Acquire acquire;
      private final Optional<Attempt> attempt;
      private final long beganNanos;
      private final long arrival = arrivals.incrementAndGet();
      private volatile boolean hasTimedOut;

      Wait(LeaseParser.Acquire acquire, long beganNanos) {
        this.acquire = acquire;
        this.attempt = Attempt.of(acquire.tag());
        this.beganNanos = beganNanos;
      }

      @Override
      public Command proposed(Command write) {
        return hasTimedOut
            ? acquire
                .tag()
                .<Command>map(tag -> new IdempotentWrite(tag, acquire.command()))
                .orElse(acquire.command())
            : write;
      }

      @Override
      public boolean waitsAgain(Result result) {
        return !hasTimedOut && AcquireLease.isHeld(result);
      }

      @Override
      public boolean isQueued() {
        return attempt
            .map(queued::get)
            .filter(earlier -> earlier.acquire.command().equals(acquire.command()))
            .isPresent();
      }

      @Override
      public Optional<Granted> tryPermit(Call call) {
        return leases
            .tryTurn(acquire.command().name(), acquire.tag(), endNanos(call))
            .map(this::granted);
      }

      @Override
      public CompletableFuture<Permit> permit(Call call) {
        if (attempt.map(queued::get).filter(other -> other.arrival > arrival).isPresent()) {
          // A retry has queued while this call had its turn. The caller now waits for that retry.
          return CompletableFuture.completedFuture(new Denied(Failure.REPLACED));
        }
        Optional<LeaseRequests.Turn.Yours> inFlight = attempt.map(deciding::get);
        if (inFlight.isPresent()) {
          // A retry of a write in flight. The log gives both the same response.
          return CompletableFuture.completedFuture(new Granted(() -> {}, inFlight.get().behind()));
        }
        Share share = shares.apply(call.caller());
        if (!waiters.tryTake(share)) {
          return CompletableFuture.completedFuture(
              new Denied(
                  Failure.of(
                          Reason.OVERLOADED,
                          share.refusal(LeaseRequests.MAX_WAITERS_ALL, "waiters for leases"))
                      .retryAfter(retryDelay.refuse(ticker.nanos(), 1))));
        }
        attempt.ifPresent(write -> queued.put(write, this));
        CompletableFuture<LeaseRequests.Turn> turn =
            leases.awaitTurn(
                acquire.command().name(),
                acquire.tag(),
                acquire.waitedNanos() + ticker.nanos() - beganNanos,
                endNanos(call));
        call.onCancel(() -> turn.cancel(false));
        CompletableFuture<Permit> permit = new CompletableFuture<>();
        CompletableFuture<LeaseRequests.Turn> unused =
            turn.whenComplete((given, left) -> {
              waiters.giveBack(share);
              attempt.ifPresent(write -> queued.remove(write, this));
              if (given == null) {
                permit.cancel(false);
              } else {
                permit.complete(permit(given));
              }
            });
        return permit;
      }

      private long endNanos(Call call) {
        long callNanos = call.remainingNanos();
        long decisionNanos = Math.min(callNanos / DECISION_TIME_PART, DECISION_TIME_MAX.toNanos());
        long ownNanos = acquire.waitNanos() - (ticker.nanos() - beganNanos);
        return ticker.nanos() + Math.min(ownNanos, callNanos - decisionNanos);
      }

      private Permit permit(LeaseRequests.Turn turn) {
        return switch (turn) {
          case LeaseRequests.Turn.Yours yours -> granted(yours);
          case LeaseRequests.Turn.Full _ ->
              new Denied(
                  Failure.of(
                          Reason.OVERLOADED,
                          LeaseRequests.MAX_WAITERS
                              + " callers are waiting for this lease, which is the limit")
                      .retryAfter(retryDelay.refuse(ticker.nanos(), 1)));
          case LeaseRequests.Turn.Replaced _ -> new Denied(Failure.REPLACED);
          case LeaseRequests.Turn.Elsewhere _ ->
              new Elsewhere("this node is no longer the leader, or is not ready yet");
          case LeaseRequests.Turn.Late _ -> {
            hasTimedOut = true;
            yield new Granted(() -> {});
          }
        };
      }

      private Granted granted(LeaseRequests.Turn.Yours turn) {
        attempt.ifPresent(write -> deciding.put(write, turn));
        return new Granted(() -> decided(turn.done()), turn.behind());
      }

      private void decided(Runnable done) {
        attempt.ifPresent(deciding::remove);
        served.add(1);
        done.run();
      }
    }
  }
}
