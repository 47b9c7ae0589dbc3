// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import com.google.protobuf.ByteString;
import dev.stele.proto.etcd.Event;
import dev.stele.proto.etcd.WatchCreateRequest;
import dev.stele.proto.etcd.WatchRequest;
import dev.stele.proto.etcd.WatchResponse;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Applies etcd's changes to the local copy, through a watch of all keys. Used by one thread. */
final class ChangeFeed implements AutoCloseable {
  private final EtcdSource source;
  private final LocalCopy copy;
  private @Nullable BlockingClientCall<WatchRequest, WatchResponse> watch;

  /** The copy has every change up to this revision. */
  private long applied;

  private long writes;
  private ByteString lastWritten = ByteString.EMPTY;

  /** The last lease that was found to have ended. All its keys are deleted in a row. */
  private long endedLease;

  ChangeFeed(EtcdSource source, LocalCopy copy, long revision) {
    this.source = source;
    this.copy = copy;
    this.applied = revision;
  }

  /**
   * The number of changes that clients have made. The end of a lease is not one: leases keep
   * expiring after the last client has stopped.
   */
  long writes() {
    return writes;
  }

  /** The key of the last such change. */
  ByteString lastWritten() {
    return lastWritten;
  }

  /** Brings the copy up to date, and returns its revision. Each revision of etcd has an event. */
  long catchUp() throws IOException, InterruptedException {
    long target = source.revision();
    long deadline = deadline();
    while (applied < target) {
      try {
        if (receive(deadline - System.nanoTime())) {
          deadline = deadline();
        }
      } catch (TimeoutException e) {
        throw source.unavailable(
            "its revision is " + target + ", but its watch stalled at revision " + applied);
      } catch (StatusException e) {
        close();
        TimeUnit.MILLISECONDS.sleep(EtcdSource.RETRY_MILLIS);
        if (System.nanoTime() - deadline > 0) {
          throw source.failure(e.getStatus());
        }
        source.authenticate();
        // An interrupted watch may have applied a part of a revision, which only the rest repairs.
        target = source.revision();
      }
    }
    return applied;
  }

  private long deadline() {
    return System.nanoTime() + source.timeout().toNanos();
  }

  /** Applies one response, and returns whether it had events. */
  private boolean receive(long timeoutNanos)
      throws IOException, InterruptedException, StatusException, TimeoutException {
    WatchResponse response = watch().read(timeoutNanos, TimeUnit.NANOSECONDS);
    if (response != null && response.getCompactRevision() > 0) {
      throw source.compacted();
    }
    if (response == null || response.getCanceled()) {
      String reason = response == null ? "" : response.getCancelReason();
      throw Status.UNAVAILABLE.withDescription("it ended the watch. " + reason).asException();
    }
    long revision = applied;
    for (Event event : response.getEventsList()) {
      apply(event);
      revision = event.getKv().getModRevision();
    }
    // The rest of a fragment's last revision may follow, so the caller must read on.
    if (!response.getFragment()) {
      applied = revision;
    }
    return response.getEventsCount() > 0;
  }

  private BlockingClientCall<WatchRequest, WatchResponse> watch()
      throws InterruptedException, StatusException {
    if (watch == null) {
      WatchCreateRequest.Builder all =
          WatchCreateRequest.newBuilder()
              .setKey(EtcdSource.ZERO)
              .setRangeEnd(EtcdSource.ZERO)
              .setStartRevision(applied + 1)
              .setPrevKv(true)
              .setFragment(true);
      watch = source.openWatch();
      watch.write(WatchRequest.newBuilder().setCreateRequest(all).build());
    }
    return watch;
  }

  private void apply(Event event) throws IOException, InterruptedException {
    ImportLimits.require(event);
    copy.apply(event.getKv());
    if (!isLeaseEnd(event)) {
      writes++;
      lastWritten = event.getKv().getKey();
    }
  }

  private boolean isLeaseEnd(Event event) throws InterruptedException {
    long lease = event.getPrevKv().getLease();
    if (event.getType() != Event.EventType.DELETE || lease == 0) {
      return false;
    }
    if (lease != endedLease && source.grantedTtl(lease) == 0) {
      endedLease = lease;
    }
    return lease == endedLease;
  }

  @Override
  public void close() {
    if (watch != null) {
      watch.cancel("the import no longer needs this watch", null);
      watch = null;
    }
  }
}
