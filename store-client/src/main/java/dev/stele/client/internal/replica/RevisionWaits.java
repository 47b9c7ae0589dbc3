// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.replica;

import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.error.WrongEpochException;
import dev.stele.client.informer.Informer;
import dev.stele.client.informer.InformerView;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.transport.EpochTracker;
import dev.stele.proto.v1.RequestHeader;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Those who wait until an informer is at a revision. A change of a selected fact says by itself how
 * far the store is. Where none comes, the store is asked, again and again, since the node that is
 * asked may be behind. Thread-safe; futures complete on an executor, without a lock.
 */
final class RevisionWaits {
  /** The store is asked after this long: by then most changes are here. */
  static final long FIRST_ASK_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

  /** Each next pause is twice as long, up to this. */
  static final long LAST_ASK_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final EpochTracker client;
  private final Scheduler time;
  private final Executor executor;
  private final Runnable ask;
  private final List<Wait> waits = new ArrayList<>();
  private @Nullable DefaultInformerView newest;
  private long pauseNanos = LAST_ASK_NANOS;
  private long asking;
  private boolean closed;

  /**
   * Nobody waits yet.
   *
   * @param client the history that the client's requests are of
   * @param ask has the store say how far it is
   */
  RevisionWaits(EpochTracker client, Scheduler time, Executor executor, Runnable ask) {
    this.client = client;
    this.time = time;
    this.executor = executor;
    this.ask = ask;
  }

  /** Somebody waits for a revision of the history that the client knew when he began to. */
  private record Wait(
      RequestHeader history, long revision, CompletableFuture<InformerView> future) {
    /** Whether the informer's state tells him something. */
    boolean isOver(InformerView view) {
      return isLost(view) || (isOf(view) && view.revision() >= revision);
    }

    private boolean isOf(InformerView view) {
      return history.getClusterId().isEmpty()
          || (history.getClusterId().equals(view.clusterId())
              && history.getEpoch() == view.epoch());
    }

    /** The store was restored, so that the revision never comes. */
    private boolean isLost(InformerView view) {
      return history.getClusterId().equals(view.clusterId()) && view.epoch() > history.getEpoch();
    }

    void end(InformerView view) {
      if (isLost(view)) {
        String message =
            "revision "
                + revision
                + " is from epoch "
                + history.getEpoch()
                + ", and the store has since been restored";
        future.completeExceptionally(new WrongEpochException(message, null));
      } else {
        future.complete(view);
      }
    }
  }

  CompletableFuture<InformerView> await(long revision) {
    Wait wait = new Wait(client.known().header(), revision, new ClientFuture<>());
    synchronized (this) {
      DefaultInformerView now = newest;
      if (now != null && wait.isOver(now)) {
        wait.end(now);
      } else if (closed) {
        wait.future.completeExceptionally(closedInformer());
      } else if (waits.size() >= Informer.MAX_WAITING) {
        wait.future.completeExceptionally(
            new LimitExceededException(
                Reason.LIMIT_REACHED,
                "this informer already has the maximum of "
                    + Informer.MAX_WAITING
                    + " pending futures",
                null,
                null));
      } else {
        waits.add(wait);
        if (pauseNanos > FIRST_ASK_NANOS) {
          asking++;
          askAfter(FIRST_ASK_NANOS, asking);
        }
      }
    }
    return wait.future;
  }

  /** Under the lock. */
  private void askAfter(long nanos, long round) {
    pauseNanos = nanos;
    time.schedule(nanos, () -> ask(round));
  }

  private void ask(long round) {
    synchronized (this) {
      if (round != asking) {
        return;
      }
      // Whoever gave up by a timeout or a cancellation.
      waits.removeIf(wait -> wait.future.isDone());
      if (waits.isEmpty() || closed) {
        pauseNanos = LAST_ASK_NANOS;
        return;
      }
      askAfter(Math.min(LAST_ASK_NANOS, 2 * pauseNanos), round);
    }
    ask.run();
  }

  /** The informer shows this from now on. */
  void reached(DefaultInformerView now) {
    List<Wait> over = new ArrayList<>();
    synchronized (this) {
      newest = now;
      waits.removeIf(wait -> wait.isOver(now) && over.add(wait));
    }
    over.forEach(wait -> executor.execute(() -> wait.end(now)));
  }

  /** Nothing new comes any more. */
  void close() {
    List<Wait> left;
    synchronized (this) {
      closed = true;
      left = List.copyOf(waits);
      waits.clear();
    }
    left.forEach(
        wait -> executor.execute(() -> wait.future.completeExceptionally(closedInformer())));
  }

  private static UnavailableException closedInformer() {
    return new UnavailableException(Reason.NO_QUORUM, "the informer is closed", null, null);
  }
}
