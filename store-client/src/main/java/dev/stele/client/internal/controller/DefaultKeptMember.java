// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.KeptMember;
import dev.stele.client.Keys;
import dev.stele.client.LeaseOptions;
import dev.stele.client.RegisteredEndpoint;
import dev.stele.client.Registration;
import dev.stele.client.StoreClient;
import dev.stele.client.controller.Problem;
import dev.stele.client.controller.Term;
import dev.stele.client.error.AlreadyExistsException;
import dev.stele.client.error.FencedException;
import dev.stele.client.error.ForbiddenException;
import dev.stele.client.error.InvalidRequestException;
import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.TlsException;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.background.BackgroundSteps;
import dev.stele.client.internal.background.RunningCalls;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.concurrent.ListenerExecutor;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.concurrent.SerialExecutor;
import dev.stele.client.kind.Member;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/** A {@link Campaign} whose terms are the incarnations of a member. It occupies no thread. */
final class DefaultKeptMember extends Component implements KeptMember {
  /** Runs listeners and completes futures, so that the application cannot delay a campaign. */
  private static final Executor CALLBACKS = new ListenerExecutor("stele-client-member-");

  /** Unlike overload and rate limits, these do not end by themselves. */
  private static final Set<Reason> FULL =
      Set.of(Reason.KIND_FULL, Reason.STORE_FULL, Reason.LIMIT_REACHED);

  private final AtomicReference<MemberSpec> wanted;
  private final Scheduler time;
  private final BackgroundSteps steps;
  private final BackgroundSteps listenerSteps;
  private final RunningCalls running;
  private final Lifecycle lifecycle = new Lifecycle();
  private final MemberTenure tenure;
  private final Campaign campaign;
  private final Queue<Waiter> waiters = new ConcurrentLinkedQueue<>();
  private final List<Listening> listeners = new ArrayList<>();
  private volatile @Nullable MemberTerm term;

  private record Waiter(MemberSpec spec, CompletableFuture<Incarnation> future) {}

  DefaultKeptMember(
      MemberSpec spec,
      StoreClient client,
      Supplier<StoreClient> restored,
      RegistrationQueue queue,
      Election election,
      Closer closer) {
    super(closer, election.threads(), null);
    String name = spec.registration().name();
    this.wanted = new AtomicReference<>(spec);
    this.time = election.time();
    this.steps = new BackgroundSteps("member " + name, time);
    this.listenerSteps = new BackgroundSteps(steps.owner(), time);
    this.running = new RunningCalls(steps.owner(), time);
    this.tenure = new MemberTenure(client, restored, queue, wanted::get, steps, lifecycle::failed);
    Campaign.Seat seat =
        new Campaign.Seat(
            steps.owner(), Keys.member(name).text(), LeaseOptions.ttl(election.ttl()));
    this.campaign = new Campaign(election, client.facts(), seat, lifecycle, tenure);
  }

  void begin() {
    campaign.begin();
  }

  @Override
  Activity activity() {
    return lifecycle;
  }

  @Override
  public String name() {
    return registration().name();
  }

  @Override
  public Registration registration() {
    return wanted.get().registration();
  }

  private Optional<MemberTerm> liveTerm() {
    return Optional.ofNullable(term).filter(MemberTerm::isLive);
  }

  @Override
  public Optional<Incarnation> current() {
    return liveTerm().map(MemberTerm::incarnation);
  }

  @Override
  public CompletableFuture<Incarnation> registered() {
    Waiter waiter = new Waiter(wanted.get(), new ClientFuture<>());
    waiters.removeIf(it -> it.future().isDone());
    waiters.add(waiter);
    settleWaiters();
    return waiter.future();
  }

  private void settleWaiters() {
    if (isClosed()) {
      failWaiters(
          new UnavailableException(Reason.NO_QUORUM, steps.owner() + " is closed", null, null));
      return;
    }
    MemberTerm live = liveTerm().orElse(null);
    for (Waiter waiter : List.copyOf(waiters)) {
      if (live != null && live.hasWritten(waiter.spec()) && waiters.remove(waiter)) {
        CALLBACKS.execute(() -> waiter.future().complete(live.incarnation()));
      }
    }
  }

  private void failWaiters(Throwable cause) {
    for (Waiter waiter : List.copyOf(waiters)) {
      if (waiters.remove(waiter)) {
        CALLBACKS.execute(() -> waiter.future().completeExceptionally(cause));
      }
    }
  }

  @Override
  public void addListener(Consumer<? super Incarnation> listener) {
    Objects.requireNonNull(listener, "listener");
    synchronized (listeners) {
      Listening added = new Listening(listener, "notify listener " + (listeners.size() + 1));
      listeners.add(added);
      current().ifPresent(added::post);
    }
  }

  /** Calls a listener until it has accepted the current incarnation. */
  private final class Listening {
    private final Consumer<? super Incarnation> listener;
    private final String step;
    private final SerialExecutor calls;

    Listening(Consumer<? super Incarnation> listener, String step) {
      this.listener = listener;
      this.step = step;
      this.calls = new SerialExecutor(CALLBACKS, bug -> listenerSteps.failed(step, bug));
    }

    void post(Incarnation next) {
      calls.postReplaceable(() -> call(next));
    }

    private void call(Incarnation next) {
      Throwable thrown = ApplicationCode.run(() -> running.run(step, () -> listener.accept(next)));
      if (thrown == null) {
        listenerSteps.succeeded(step);
        return;
      }
      int failures = listenerSteps.failed(step, thrown);
      time.schedule(
          steps.backoffNanos(failures, Campaign.FIRST_PAUSE_NANOS, Campaign.WORK_PAUSE_NANOS),
          () -> {
            // The lock keeps this from replacing the call for a later incarnation.
            synchronized (listeners) {
              current().filter(next::equals).ifPresent(this::post);
            }
          });
    }
  }

  @Override
  public List<Problem> problems() {
    List<Problem> all = new ArrayList<>(steps.problems());
    all.addAll(campaign.problems());
    Optional<MemberTerm> live = liveTerm();
    live.ifPresent(it -> all.addAll(it.problems()));
    if (!isClosed()) {
      if (all.isEmpty() && live.isEmpty() && term != null) {
        all.add(new Problem("stay registered", 1, "its lease is lost; it is registering again"));
      }
      all.addAll(listenerSteps.problems());
      all.addAll(running.problems());
    }
    return List.copyOf(all);
  }

  @Override
  public void report(Member.Health health) {
    change(spec -> spec.withHealth(health));
  }

  @Override
  public void report(Map<String, Long> capacity) {
    Objects.requireNonNull(capacity, "capacity");
    change(spec -> spec.withCapacity(capacity));
  }

  @Override
  public void setEndpoints(List<RegisteredEndpoint> endpoints) {
    Objects.requireNonNull(endpoints, "endpoints");
    change(spec -> spec.withEndpoints(endpoints));
  }

  private void change(UnaryOperator<MemberSpec> change) {
    if (isClosed()) {
      throw new IllegalStateException(steps.owner() + " is closed");
    }
    wanted.updateAndGet(change);
    liveTerm().ifPresent(MemberTerm::sync);
  }

  /** Receives the calls of the campaign, of the terms and of the closer. */
  private final class Lifecycle implements Campaign.Office, MemberTerm.Owner, Activity {
    @Override
    public CompletableFuture<?> begin(Term won) {
      MemberTerm next =
          new MemberTerm(this, tenure.last(), new BackgroundSteps(steps.owner(), time), time);
      if (term != null) {
        LoggerFactory.getLogger(DefaultKeptMember.class)
            .atWarn()
            .log(
                steps.owner()
                    + " is registered again, as incarnation "
                    + next.incarnation().number());
      }
      synchronized (listeners) {
        term = next;
        listeners.forEach(listener -> listener.post(next.incarnation()));
      }
      next.sync();
      settleWaiters();
      return next.ended();
    }

    @Override
    public void end(boolean interrupt) {
      Optional.ofNullable(term).ifPresent(last -> last.ended().complete(null));
    }

    @Override
    public MemberSpec wanted() {
      return wanted.get();
    }

    @Override
    public void progressed() {
      settleWaiters();
    }

    /** Callers wait through an outage, but not for a mistake to be corrected. */
    @Override
    public void failed(Throwable cause) {
      if (cause instanceof InvalidRequestException
          || cause instanceof ForbiddenException
          || cause instanceof AlreadyExistsException
          || cause instanceof FencedException
          || (cause instanceof LimitExceededException limit && FULL.contains(limit.reason()))
          || cause instanceof TlsException) {
        failWaiters(cause);
      }
    }

    @Override
    public CompletableFuture<?> stop() {
      settleWaiters();
      return campaign.stop().thenRun(tenure::deregister);
    }

    @Override
    public void interrupt() {
      campaign.interrupt();
    }
  }
}
