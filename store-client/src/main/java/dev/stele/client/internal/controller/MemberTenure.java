// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Keys;
import dev.stele.client.LeaseGrant;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.MemberHandle;
import dev.stele.client.Registration;
import dev.stele.client.StoreClient;
import dev.stele.client.error.FencedException;
import dev.stele.client.error.LeaseHeldException;
import dev.stele.client.error.OutcomeUnknownException;
import dev.stele.client.error.WrongEpochException;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.background.BackgroundSteps;
import dev.stele.client.internal.call.ClientFuture;
import java.util.Objects;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Gets a member's lease by registering the member. Thread-safe.
 *
 * <p>A registration replaces any other of its name. The first one does so, because the holder is
 * usually this process's dead predecessor. A later one replaces only this process's own, and
 * otherwise queues for the lease. So two live processes cannot keep replacing each other. No step
 * reads, because a member needs only write permissions.
 */
final class MemberTenure implements Tenure {
  private static final String NAME = "use its name";

  /** A recovered store keeps the old registration for one TTL. Replacing it then leaves no gap. */
  private static final int ATTEMPTS_PER_TTL = 3;

  private final StoreClient client;
  private final Supplier<StoreClient> restored;
  private final RegistrationQueue queue;
  private final Supplier<MemberSpec> wanted;
  private final BackgroundSteps steps;
  private final Consumer<Throwable> onFailure;
  private volatile @Nullable Registered last;
  private volatile boolean replacesAnyHolder = true;

  /** A successful registration, with the client that made it and what it wrote. */
  record Registered(StoreClient store, MemberHandle handle, MemberSpec spec) {}

  /**
   * Sends nothing yet.
   *
   * @param restored returns a client for the cluster's latest epoch
   * @param onFailure receives the failure of each attempt
   */
  MemberTenure(
      StoreClient client,
      Supplier<StoreClient> restored,
      RegistrationQueue queue,
      Supplier<MemberSpec> wanted,
      BackgroundSteps steps,
      Consumer<Throwable> onFailure) {
    this.client = client;
    this.restored = restored;
    this.queue = queue;
    this.wanted = wanted;
    this.steps = steps;
    this.onFailure = onFailure;
  }

  /** The registration of the lease that was acquired last. */
  Registered last() {
    return Objects.requireNonNull(last);
  }

  @Override
  public CompletableFuture<LeaseHandle> acquire() {
    return new Attempt().start();
  }

  @Override
  public boolean isQueued() {
    return steps.isFailing(NAME);
  }

  @Override
  public long maxBackoffNanos() {
    long nanos = wanted.get().registration().ttl().toNanos() / ATTEMPTS_PER_TTL;
    return Math.max(Campaign.FIRST_PAUSE_NANOS, Math.min(Campaign.CAMPAIGN_PAUSE_NANOS, nanos));
  }

  /** The endpoints stay until the next registration replaces them, or until {@link #deregister}. */
  @Override
  public CompletableFuture<?> release(LeaseHandle held) {
    return ClientFuture.completed(held);
  }

  /** Ends the last registration, which the store may still have even if its handle is lost. */
  void deregister() {
    Registered own = last;
    if (own != null) {
      CompletableFuture<?> unused = own.handle().deregister();
    }
  }

  /** The result of {@code request}, or of {@code instead} if that fails with {@code type}. */
  private static <T> CompletableFuture<T> recover(
      CompletableFuture<T> request,
      Class<? extends Throwable> type,
      Supplier<CompletableFuture<T>> instead) {
    return request.exceptionallyCompose(failure ->
        type.isInstance(ApplicationCode.unwrap(failure))
            ? instead.get()
            : ClientFuture.failed(failure));
  }

  /** The requests that lead to one registration. */
  private final class Attempt {
    private final CompletableFuture<LeaseHandle> result = new ClientFuture<>();

    CompletableFuture<LeaseHandle> start() {
      CompletableFuture<?> unused =
          recover(run(client), WrongEpochException.class, () -> run(restored.get()))
              .whenComplete(this::ended);
      return result;
    }

    private CompletableFuture<Registered> run(StoreClient store) {
      Registered own = last;
      if (replacesAnyHolder) {
        return register(store);
      }
      if (own == null) {
        return registerWhenFree(store);
      }
      CompletableFuture<Boolean> stillHeld =
          send(() -> store.leases().renew(own.handle().lease().ref())).thenApply(ttl -> true);
      return recover(stillHeld, FencedException.class, () -> ClientFuture.completed(false))
          .thenCompose(held -> held ? register(store) : registerWhenFree(store));
    }

    private CompletableFuture<Registered> registerWhenFree(StoreClient store) {
      Registration registration = wanted.get().registration();
      String lease = Keys.member(registration.name()).text();
      // A registration can take over only a lease whose holder is the member's name.
      LeaseOptions now = LeaseOptions.ttl(registration.ttl()).holder(registration.name());
      LeaseOptions queued = now.waitingUpTo(LeaseOptions.MAX_DURATION);
      return recover(
              send(() -> store.leases().grant(lease, now)),
              LeaseHeldException.class,
              () -> {
                steps.failed(NAME, "another process has registered it; waiting for that to end");
                return send(() -> store.leases().grant(lease, queued));
              })
          .thenCompose(grant -> registerOver(store, grant));
    }

    private CompletableFuture<Registered> registerOver(StoreClient store, LeaseGrant grant) {
      steps.succeeded(NAME);
      return register(store)
          .whenComplete((registered, failure) -> {
            if (failure != null) {
              CompletableFuture<?> unused = store.leases().release(grant.lease());
            }
          });
    }

    private CompletableFuture<Registered> register(StoreClient store) {
      return send(queue::enter)
          .thenCompose(
              turn -> registerNow(store).whenComplete((done, failure) -> endTurn(failure)));
    }

    private CompletableFuture<Registered> registerNow(StoreClient store) {
      MemberSpec spec = wanted.get();
      return send(() -> store.members().register(spec.registration()))
          .thenApply(handle -> new Registered(store, handle, spec));
    }

    private void endTurn(@Nullable Throwable failure) {
      Throwable cause = failure == null ? null : ApplicationCode.unwrap(failure);
      if (cause instanceof OutcomeUnknownException) {
        // The holder may be this process, with a token that it never learned. If the first renewal
        // was fenced, however, that registration has already ended.
        replacesAnyHolder = !(cause.getCause() instanceof FencedException);
      }
      queue.leave(cause);
    }

    /** Sends a request that is cancelled together with this attempt. */
    private <T> CompletableFuture<T> send(Supplier<CompletableFuture<T>> request) {
      if (result.isDone()) {
        return ClientFuture.failed(new CancellationException());
      }
      CompletableFuture<T> sent;
      try {
        sent = request.get();
      } catch (RuntimeException e) {
        return ClientFuture.failed(e);
      }
      CompletableFuture<?> unused =
          result.whenComplete((lease, failure) -> {
            if (!sent.isDone()) {
              sent.cancel(true);
            }
          });
      return sent;
    }

    private void ended(@Nullable Registered registered, @Nullable Throwable failure) {
      steps.forget(NAME);
      if (registered == null) {
        Throwable cause = ApplicationCode.unwrap(Objects.requireNonNull(failure));
        if (result.completeExceptionally(cause)) {
          onFailure.accept(cause);
        }
        return;
      }
      last = registered;
      replacesAnyHolder = false;
      if (!result.complete(registered.handle().lease())) {
        deregister();
      }
    }
  }
}
