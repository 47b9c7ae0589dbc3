// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.snapshot;

import dev.stele.proto.etcd.SnapshotRequest;
import dev.stele.server.api.etcd.EtcdErrors;
import dev.stele.server.api.etcd.EtcdHeaders;
import dev.stele.server.api.etcd.EtcdStreams;
import dev.stele.server.api.etcd.OneRequestCall;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.Purpose;
import dev.stele.server.port.ReadIndex;
import dev.stele.server.port.StateStore;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.ReadConsistency;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.RequestLayer;
import dev.stele.server.request.ServerContext;
import dev.stele.server.transport.CallLimits;
import dev.stele.server.transport.EtcdSettings;
import dev.stele.server.transport.call.CallRuntime;
import dev.stele.server.transport.call.ResponseStream;
import dev.stele.server.transport.call.StreamCall.RequestListener;
import io.grpc.Status;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.channels.ClosedByInterruptException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Serves Maintenance.Snapshot. One thread sends one snapshot at a time, at the client's pace, and a
 * few more calls can wait for it. Thread-safe.
 */
public final class EtcdSnapshots {
  static final int WAITING_MAX = 4;

  /**
   * After this timeout the snapshot is taken from this node's state, which may be the last copy.
   */
  private static final Duration QUORUM_TIMEOUT = Duration.ofSeconds(3);

  /**
   * The keys that are sorted at once, a page of keys, the messages in flight, and the largest value
   * with the two copies that reading it from history makes.
   */
  private static final long WORK_BYTES =
      SnapshotSource.SORT_BYTES
          + (1 << 20)
          + 4L * SnapshotStream.CHUNK_BYTES
          + 3L * Limits.ETCD_REQUEST_CEILING_BYTES;

  private static final int LEASE_BYTES = 40;
  private static final Duration MEMORY_TIMEOUT = Duration.ofSeconds(10);
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);
  private static final Logger log = LoggerFactory.getLogger(EtcdSnapshots.class);

  private final RequestLayer requests;
  private final ServerContext context;
  private final CallRuntime runtime;
  private final EtcdHeaders headers;
  private final Optional<EtcdSettings> settings;
  private final ThreadPoolExecutor sender =
      new ThreadPoolExecutor(
          0,
          1,
          1,
          TimeUnit.SECONDS,
          new ArrayBlockingQueue<>(WAITING_MAX),
          task -> {
            Thread thread = new Thread(task, "stele-etcd-snapshot");
            thread.setDaemon(true);
            return thread;
          });

  public EtcdSnapshots(
      RequestLayer requests,
      CallRuntime runtime,
      EtcdHeaders headers,
      Optional<EtcdSettings> settings) {
    this.requests = requests;
    this.context = requests.context();
    this.runtime = runtime;
    this.headers = headers;
    this.settings = settings;
  }

  public RequestListener<SnapshotRequest> open(ResponseStream responses) {
    return new SnapshotCall(responses);
  }

  /** Ends all calls, and waits until the store is no longer read. */
  public void close() {
    sender
        .shutdownNow()
        .forEach(waiting -> ((SnapshotCall) waiting).responses.fail(EtcdStreams.STOPPING));
    try {
      if (!sender.awaitTermination(STOP_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)) {
        log.warn("an etcd snapshot did not stop within {} s", STOP_TIMEOUT.toSeconds());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private final class SnapshotCall extends OneRequestCall<SnapshotRequest> implements Runnable {
    private final SnapshotStream stream;
    private volatile boolean isConfirmed;

    SnapshotCall(ResponseStream responses) {
      super(responses, EtcdSnapshots.this.runtime);
      stream = new SnapshotStream(responses, context.ticker());
    }

    @Override
    protected void begin(SnapshotRequest request) {
      Call call = step();
      CompletableFuture<ReadIndex.Admission> quorum =
          context.readIndex().linearizable(context.ticker().nanos() + QUORUM_TIMEOUT.toNanos());
      // Checked before the call is queued, so that no other caller can fill the queue.
      run(
          () ->
              quorum.thenCompose(
                  admission -> authorize(call, admission instanceof ReadIndex.Admitted)),
          this::enqueue,
          this::fail);
    }

    private CompletableFuture<CallResult<Boolean>> authorize(Call call, boolean hasQuorum) {
      return requests
          .reads()
          .read(
              call,
              new ReadConsistency.Local(),
              snapshot -> {
                requests.reads().rights().requireRead(snapshot, call, EtcdKeys.ALL);
                return hasQuorum;
              });
    }

    private void enqueue(boolean hasQuorum) {
      isConfirmed = hasQuorum;
      try {
        if (!responses.keepOpen()) {
          fail(Failure.noMemory(responses.memory()));
        } else if (!isOver()) {
          sender.execute(this);
        }
      } catch (RejectedExecutionException full) {
        fail(
            sender.isShutdown()
                ? EtcdStreams.STOPPING
                : EtcdErrors.verbatim(
                    Reason.OVERLOADED,
                    Status.Code.RESOURCE_EXHAUSTED,
                    "stele: "
                        + WAITING_MAX
                        + " snapshots are already queued on this node: retry later"));
      }
    }

    @Override
    public void ready() {
      stream.ready();
    }

    @Override
    protected void ended() {
      stream.cancel();
      sender.remove(this);
    }

    @Override
    public void run() {
      // The memory stays in use until this thread notices that the call has ended.
      responses.memory().retain();
      try (Account memory = responses.memory()) {
        send(memory);
      } catch (RefusedException e) {
        abort(e.failure());
      } catch (InterruptedIOException | ClosedByInterruptException e) {
        abort(EtcdStreams.STOPPING);
      } catch (IOException e) {
        abort(
            EtcdStreams.retry(
                "cannot write a temporary file in the data directory: " + e.getMessage()));
      } catch (RuntimeException e) {
        abort(runtime.unexpected(e));
      }
    }

    /** The reservation is released when the account is closed. */
    private void reserve(Account memory, long bytes) throws InterruptedIOException {
      BlockingQueue<Boolean> granted = new ArrayBlockingQueue<>(1);
      memory.reserve(
          Purpose.RESPONSE, bytes, MEMORY_TIMEOUT, Runnable::run, got -> granted.add(got != null));
      try {
        if (!granted.take()) {
          throw new RefusedException(Failure.noMemory(memory));
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new InterruptedIOException();
      }
    }

    private boolean authorize(StateStore.Snapshot snapshot) {
      requests.reads().rights().requireRead(snapshot, step(), EtcdKeys.ALL);
      try {
        requests
            .reads()
            .rights()
            .requireRead(snapshot, step(), KeyRange.prefix(Bytes.utf8(KindNames.AUTH + "/")));
        return true;
      } catch (RefusedException refused) {
        log.atWarn()
            .addKeyValue("caller", source.caller().name())
            .log(
                "an etcd snapshot omits users and roles: its caller lacks the role root or backup");
        return false;
      }
    }

    /** etcdctl cannot show a warning, and such a snapshot would pass for all that the node has. */
    private void requireReplayedLog() {
      boolean lags =
          context.peerQueries().feed().filter(log -> log.last() > log.applied()).isPresent();
      if (!isConfirmed
          && lags
          && context.leadership().standing().contactAgeMillis() == Long.MAX_VALUE) {
        throw new RefusedException(
            EtcdErrors.verbatim(
                Reason.NO_QUORUM,
                Status.Code.FAILED_PRECONDITION,
                "stele: this member has had no leader since it started, so a snapshot would lack acknowledged writes that are"
                    + " only in its log: restart it with --force-new-cluster, or use 'stele snapshot recover'"));
      }
    }

    private void send(Account memory) throws IOException {
      stream.check();
      requireReplayedLog();
      reserve(
          memory, WORK_BYTES + LEASE_BYTES * context.store().meta().usage().facts(KindNames.LEASE));
      long beganNanos = context.ticker().nanos();
      try (SnapshotSource state =
          new SnapshotSource(context, settings.orElseThrow().scratch(), stream::check)) {
        state.index(this::authorize);
        reserve(memory, state.mergeBytes());
        EtcdSnapshotWriter writer = new EtcdSnapshotWriter(state);
        stream.begin(headers.at(state.revision()), writer.databaseBytes(), state::pause);
        stream.finish(writer.writeDatabase(stream));
        if (isConfirmed && state.isWholeStore()) {
          context.lastBackup().record();
        }
        responses.end();
        log.atLevel(isConfirmed ? Level.INFO : Level.WARN)
            .addKeyValue("caller", source.caller().name())
            .addKeyValue("revision", state.revision())
            .addKeyValue("bytes", writer.databaseBytes())
            .addKeyValue(
                "millis", TimeUnit.NANOSECONDS.toMillis(context.ticker().nanos() - beganNanos))
            .log(
                isConfirmed
                    ? "sent an etcd snapshot"
                    : "sent an etcd snapshot without a quorum check: it may lack recent writes");
      }
    }

    private void abort(Failure failure) {
      log.atWarn()
          .addKeyValue("caller", source.caller().name())
          .log("an etcd snapshot failed: {}", failure.message());
      // Bounds the time for a client that has stopped reading.
      responses.expireAt(context.ticker().nanos() + CallLimits.REPLY_TIME.toNanos());
      responses.fail(failure);
    }
  }
}
