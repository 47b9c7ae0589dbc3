// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Compare;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Got;
import dev.stele.client.KeptMember.Incarnation;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseState;
import dev.stele.client.MemberReport;
import dev.stele.client.Operation;
import dev.stele.client.ReportOutcome;
import dev.stele.client.StoreClient;
import dev.stele.client.Txn;
import dev.stele.client.controller.Problem;
import dev.stele.client.error.AlreadyExistsException;
import dev.stele.client.error.InvalidRequestException;
import dev.stele.client.error.OutcomeUnknownException;
import dev.stele.client.error.Reason;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.background.BackgroundSteps;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.kind.Endpoint;
import dev.stele.client.kind.Member;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** One incarnation of a kept member. It writes the changes made since then. Thread-safe. */
final class MemberTerm {
  private final Owner owner;
  private final StoreClient store;
  private final Incarnation incarnation;
  private final LeaseHandle lease;
  private final BackgroundSteps steps;
  private final Scheduler time;
  private final Writer reports;
  private final Writer endpoints;
  private final CompletableFuture<@Nullable Void> ended = new ClientFuture<>();

  /** The keys that may hold an endpoint of this incarnation. */
  private volatile Set<FactKey<Endpoint>> published;

  /** The member that the incarnation belongs to. */
  interface Owner {
    MemberSpec wanted();

    /** The store has accepted a change. */
    void progressed();

    /** A request has failed, and will be retried. */
    void failed(Throwable cause);
  }

  MemberTerm(Owner owner, MemberTenure.Registered start, BackgroundSteps steps, Scheduler time) {
    this.owner = owner;
    this.store = start.store();
    this.lease = start.handle().lease();
    this.incarnation = new Incarnation(start.handle().incarnation(), lease);
    this.steps = steps;
    this.time = time;
    MemberSpec spec = start.spec();
    this.published = spec.endpoints().keySet();
    this.reports = new Writer("report its state", MemberSpec::reportVersion, this::report, spec);
    this.endpoints =
        new Writer("change its endpoints", MemberSpec::endpointVersion, this::publish, spec);
  }

  Incarnation incarnation() {
    return incarnation;
  }

  /** Its owner completes this to end the term. */
  CompletableFuture<@Nullable Void> ended() {
    return ended;
  }

  boolean isLive() {
    return !ended.isDone() && lease.state() != LeaseState.LOST;
  }

  /** Whether the store has accepted {@code spec} or a later one. */
  boolean hasWritten(MemberSpec spec) {
    return reports.hasWritten(spec) && endpoints.hasWritten(spec);
  }

  List<Problem> problems() {
    return steps.problems();
  }

  /** Starts to write what has changed. */
  void sync() {
    reports.sync();
    endpoints.sync();
  }

  private CompletableFuture<Boolean> report(MemberSpec spec) {
    Member member = spec.registration().member();
    // A capacity report must not undo a health that an operator has set.
    Optional<Member.Health> health =
        spec.healthVersion() > reports.written ? Optional.of(member.health()) : Optional.empty();
    MemberReport report =
        new MemberReport(lease.ref(), health, Optional.of(member.capacity()), Optional.empty());
    return store.members().report(List.of(report)).thenCompose(all -> isAccepted(all.get(0)));
  }

  private CompletableFuture<Boolean> isAccepted(ReportOutcome outcome) {
    CompletableFuture<Boolean> accepted = new ClientFuture<>();
    switch (outcome) {
      case ReportOutcome.Written _, ReportOutcome.Unchanged _ -> accepted.complete(true);
      case ReportOutcome.Deferred deferred ->
          time.schedule(ApplicationCode.nanos(deferred.after()), () -> accepted.complete(false));
      case ReportOutcome.Unknown unknown ->
          throw new OutcomeUnknownException(unknown.message(), null);
      case ReportOutcome.Lost _ -> {
        lease.stopRenewing();
        accepted.complete(false);
      }
      case ReportOutcome.Refused refused ->
          throw new InvalidRequestException(Reason.INVALID_FIELD, refused.message(), null, null);
    }
    return accepted;
  }

  /** Reads first, because an earlier attempt may have succeeded, or a key may be another's. */
  private CompletableFuture<Boolean> publish(MemberSpec spec) {
    Map<FactKey<Endpoint>, Endpoint> wanted = spec.endpoints();
    Map<FactKey<Endpoint>, CompletableFuture<Got<Endpoint>>> reads = new LinkedHashMap<>();
    Stream.concat(published.stream(), wanted.keySet().stream())
        .forEach(key -> reads.computeIfAbsent(key, store.facts()::get));
    return ClientFuture.all(reads.values()).thenCompose(all -> replace(reads, wanted));
  }

  private CompletableFuture<Boolean> replace(
      Map<FactKey<Endpoint>, CompletableFuture<Got<Endpoint>>> reads,
      Map<FactKey<Endpoint>, Endpoint> wanted) {
    Txn txn = store.facts().txn().guardedBy(lease);
    Set<FactKey<Endpoint>> touched = new HashSet<>();
    for (FactKey<Endpoint> key : reads.keySet()) {
      Optional<Fact<Endpoint>> stored = reads.get(key).join().fact();
      boolean own = stored.flatMap(Fact::lease).equals(Optional.of(lease.ref()));
      Endpoint body = wanted.get(key);
      if (body != null && stored.isPresent() && !own) {
        throw new AlreadyExistsException(
            key + " has another owner", null, stored.get().modRevision());
      }
      if (body != null || own) {
        touched.add(key);
        txn.when(
                own
                    ? Compare.leaseToken(key, Compare.Relation.EQUAL, lease.token())
                    : Compare.absent(key))
            .then(body == null ? Operation.delete(key) : Operation.put(key, body, lease.ref()));
      }
    }
    published = touched;
    return touched.isEmpty()
        ? ClientFuture.completed(true)
        : txn.commit().thenApply(result -> result.succeeded());
  }

  /** Writes the latest version of one part of the member, with one request in flight at most. */
  private final class Writer {
    private final String step;
    private final ToLongFunction<MemberSpec> version;

    /** Completes with false if it must be repeated. */
    private final Function<MemberSpec, CompletableFuture<Boolean>> write;

    private final AtomicBoolean busy = new AtomicBoolean();
    private volatile long written;

    Writer(
        String step,
        ToLongFunction<MemberSpec> version,
        Function<MemberSpec, CompletableFuture<Boolean>> write,
        MemberSpec registered) {
      this.step = step;
      this.version = version;
      this.write = write;
      this.written = version.applyAsLong(registered);
    }

    boolean hasWritten(MemberSpec spec) {
      return written >= version.applyAsLong(spec);
    }

    void sync() {
      if (isLive() && !hasWritten(owner.wanted()) && busy.compareAndSet(false, true)) {
        CompletableFuture<?> unused =
            steps
                .retry(step, this::attempt, failure -> !isLive())
                .thenAccept(accepted -> {
                  written = accepted;
                  busy.set(false);
                  sync();
                  owner.progressed();
                });
      }
    }

    /** Completes with the version that the store has afterwards. */
    private CompletableFuture<Long> attempt() {
      MemberSpec spec = owner.wanted();
      return write
          .apply(spec)
          .thenApply(accepted -> accepted ? version.applyAsLong(spec) : written)
          .whenComplete((stored, failure) -> {
            Throwable cause = failure == null ? null : ApplicationCode.unwrap(failure);
            boolean isLatest = version.applyAsLong(spec) == version.applyAsLong(owner.wanted());
            // The next incarnation writes what a lost lease could not.
            if (cause != null && isLatest && !Campaign.isGone(cause)) {
              owner.failed(cause);
            }
          });
    }
  }
}
