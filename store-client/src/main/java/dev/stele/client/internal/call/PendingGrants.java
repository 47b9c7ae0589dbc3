// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import dev.stele.client.internal.concurrent.Scheduler;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * The requests for a lease, a claim or a registration. What such a request wins either reaches the
 * caller or is given back. Thread-safe.
 */
public final class PendingGrants {
  /** After a wait has timed out, the caller has this long from the grant to collect it. */
  static final long COLLECT_NANOS = TimeUnit.SECONDS.toNanos(5);

  private final PendingReleases releases;
  private final Scheduler scheduler;
  private final Set<Pending<?>> open = ConcurrentHashMap.newKeySet();

  PendingGrants(PendingReleases releases, Scheduler scheduler) {
    this.releases = releases;
    this.scheduler = scheduler;
  }

  /**
   * Returns the caller's future of {@code request}. A request that the caller gives up continues,
   * because its outcome would otherwise be unknown.
   *
   * @param expedite makes the request end soon
   * @param giveBack releases a grant that has no owner; must not block
   */
  public <T> CompletableFuture<T> offer(
      CompletableFuture<T> request, Runnable expedite, Consumer<? super T> giveBack) {
    return offer(request, expedite, grant -> {}, giveBack);
  }

  /**
   * As above.
   *
   * @param accept called before the caller gets the grant, unless it has given up; must not block
   */
  public <T> CompletableFuture<T> offer(
      CompletableFuture<T> request,
      Runnable expedite,
      Consumer<? super T> accept,
      Consumer<? super T> giveBack) {
    Pending<T> pending = new Pending<>(expedite, accept, giveBack);
    open.add(pending);
    pending.listenTo(request);
    return pending.future;
  }

  /** Gives up all requests. The result fails the futures of their callers. */
  public Consumer<Throwable> withdrawAll() {
    List<Pending<?>> all = List.copyOf(open);
    List<Pending<?>> withdrawn = all.stream().filter(Pending::withdraw).toList();
    all.forEach(Pending::reclaimIfLapsed);
    return failure -> withdrawn.forEach(pending -> pending.future.fail(failure));
  }

  /** Its state changes under one lock, so that closing the client finds no step half done. */
  private final class Pending<T> implements GrantFuture.Interest {
    private final GrantFuture<T> future = new GrantFuture<>(this);
    private final CompletableFuture<@Nullable Void> handled = new ClientFuture<>();
    private final Runnable expedite;
    private final Consumer<? super T> accept;
    private final Consumer<? super T> giveBack;

    /** Set by the outcome or by the withdrawal, whichever comes first. */
    private boolean decided;

    private boolean taken;
    private boolean lapsed;

    /** The grant, from the decision until it is given back. */
    private @Nullable T granted;

    Pending(Runnable expedite, Consumer<? super T> accept, Consumer<? super T> giveBack) {
      this.expedite = expedite;
      this.accept = accept;
      this.giveBack = giveBack;
    }

    @SuppressWarnings("FutureReturnValueIgnored") // the outcome goes into the caller's future
    void listenTo(CompletableFuture<T> request) {
      request.whenComplete(this::ended).whenComplete((result, failure) -> handled.complete(null));
    }

    private void ended(@Nullable T result, @Nullable Throwable failure) {
      if (failure != null) {
        if (decide(null)) {
          future.fail(failure instanceof CompletionException ? failure.getCause() : failure);
        }
      } else if (!decide(result)) {
        giveBack.accept(result);
      } else if (!future.deliver(result)) {
        T grant = surrender();
        if (grant != null) {
          giveBack.accept(grant);
        }
      }
    }

    /** Returns the grant to the one thread that must give it back. */
    private synchronized @Nullable T surrender() {
      T grant = granted;
      granted = null;
      return grant;
    }

    /** Returns false if the request was decided before. */
    private synchronized boolean decide(@Nullable T grant) {
      if (decided) {
        return false;
      }
      decided = true;
      granted = grant;
      if (grant != null) {
        accept.accept(grant);
      }
      awaitCollection();
      return true;
    }

    @Override
    @SuppressWarnings("FutureReturnValueIgnored") // closing waits for it
    public boolean withdraw() {
      if (!decide(null)) {
        return false;
      }
      releases.add(handled);
      expedite.run();
      return true;
    }

    @Override
    public synchronized void lapse() {
      lapsed = true;
      if (decided) {
        awaitCollection();
      }
    }

    @Override
    public synchronized void collect() {
      taken = true;
    }

    @Override
    public void abandon() {
      takeBack("a stage that waited for it was cancelled");
    }

    private void awaitCollection() {
      if (isUncollected()) {
        open.add(this);
        scheduler.schedule(COLLECT_NANOS, this::reclaimIfLapsed);
      } else {
        open.remove(this);
      }
    }

    private boolean isUncollected() {
      return lapsed && granted != null && !taken;
    }

    /** No stage depends on a grant that is uncollected, so no code of the caller runs here. */
    synchronized void reclaimIfLapsed() {
      if (isUncollected()) {
        LoggerFactory.getLogger(PendingGrants.class)
            .atWarn()
            .log("releasing " + granted + ": it was granted after the wait for it had ended");
        takeBack("it was not collected after a wait had ended");
      }
      open.remove(this);
    }

    /** A caller that comes too late must not believe that it holds the grant. */
    private void takeBack(String why) {
      T grant = surrender();
      if (grant != null) {
        future.obtrudeException(new CancellationException(grant + " was released, because " + why));
        giveBack.accept(grant);
      }
    }
  }
}
