// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.peer;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.proto.peer.v1.CheckpointFile;
import dev.stele.proto.peer.v1.OpenCheckpointRequest;
import dev.stele.proto.peer.v1.OpenCheckpointResponse;
import dev.stele.proto.peer.v1.ReadCheckpointRequest;
import dev.stele.proto.peer.v1.ReadCheckpointResponse;
import dev.stele.server.common.WorkerThread;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Checkpoints;
import dev.stele.server.port.Checkpoints.Checkpoint;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Manifest;
import dev.stele.server.port.StoreFault;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.ServerContext;
import dev.stele.server.transport.call.ResponseStream;
import dev.stele.server.transport.call.StreamCall.RequestListener;
import dev.stele.server.transport.call.StreamCall.StreamMethod;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends this node's state to peers that install it as a snapshot. All of them read the same
 * checkpoint. It is created for the first reader, and deleted some time after the last read.
 *
 * <p>All of this runs on one dedicated thread, which bounds the CPU time that transfers take from
 * clients.
 */
public final class CheckpointSender implements StreamMethod<ReadCheckpointRequest>, AutoCloseable {
  /** Maximum concurrent readers; further nodes are rejected. */
  private static final int READERS_MAX = 4;

  /** The other slots stay free, so that a lagging voter can always recover. */
  private static final int RELAY_READERS_MAX = 2;

  /** The size of one message, and the most that is buffered here per reader. */
  public static final int CHUNK_BYTES = 256 << 10;

  /** A node that restarts can resume its transfer within this time. */
  private static final Duration IDLE_MAX = Duration.ofMinutes(10);

  /** How often callers are notified that their checkpoint is still being created. */
  public static final Duration REPORT_EVERY = Duration.ofSeconds(20);

  private static final Duration POLL_INTERVAL = Duration.ofSeconds(10);
  private static final long CLOSE_TIMEOUT_SECONDS = 30;
  private static final Logger LOG = LoggerFactory.getLogger(CheckpointSender.class);

  private final ServerContext context;
  private final ScheduledThreadPoolExecutor thread;
  private final RateLimiter rate;

  private final Set<Opening> opening = ConcurrentHashMap.newKeySet();

  // The remaining fields are confined to the sender thread.
  private @Nullable Kept kept;
  private int readers;
  private int relayReaders;
  private long lastUseNanos;

  public CheckpointSender(ServerContext context) {
    this.context = context;
    this.rate = new RateLimiter(context.checkpoints().bytesPerSecond(), context.ticker().nanos());
    this.thread =
        new ScheduledThreadPoolExecutor(
            1, WorkerThread.named("stele-checkpoint-" + context.selfId()));
    ScheduledFuture<?> unusedTimer =
        WorkerThread.repeat(thread, POLL_INTERVAL, POLL_INTERVAL, this::deleteIfIdle);
  }

  /**
   * The checkpoint that is kept.
   *
   * @param configuration the cluster's configuration at the checkpoint's index
   */
  private record Kept(Checkpoint checkpoint, Bytes configuration) {}

  /** A call that waits for a checkpoint. */
  private record Opening(
      CompletableFuture<CallResult<OpenCheckpointResponse>> answer, long sinceNanos) {}

  /**
   * Creates a checkpoint, or reuses the retained one, and lists its files. If that is slow, the
   * call fails with {@link Checkpoints#IN_PROGRESS} as long as the work makes progress, and the
   * caller retries. So the call times out only if the work is stuck.
   */
  public CompletableFuture<CallResult<OpenCheckpointResponse>> open(
      Call call, OpenCheckpointRequest request) {
    PeerService.checkGroup(context, request.getGroupId());
    CompletableFuture<CallResult<OpenCheckpointResponse>> answer = new CompletableFuture<>();
    Opening waiting = new Opening(answer, context.ticker().nanos());
    opening.add(waiting);
    CompletableFuture<?> unused = answer.whenComplete((result, thrown) -> opening.remove(waiting));
    boolean accepted =
        run(
            () -> {
              try {
                Optional<Failure> refusal = refusal();
                answer.complete(
                    refusal.isPresent()
                        ? new CallResult.Failed<>(refusal.get())
                        : new CallResult.Given<>(
                            message(open(request.getIndex(), call.source().relay() != null))));
              } catch (IOException e) {
                answer.complete(
                    new CallResult.Failed<>(
                        Failure.of(Reason.NOT_FOUND, "no checkpoint: " + e.getMessage())));
              } catch (RuntimeException | Error e) {
                answer.completeExceptionally(e);
              }
            },
            0);
    if (!accepted) {
      answer.complete(new CallResult.Failed<>(stopping()));
    }
    return answer;
  }

  private static OpenCheckpointResponse message(Kept kept) {
    Manifest manifest = kept.checkpoint().manifest();
    OpenCheckpointResponse.Builder message =
        OpenCheckpointResponse.newBuilder()
            .setId(manifest.id())
            .setStoreFormat(manifest.storeFormat())
            .setClusterId(manifest.clusterId())
            .setEpoch(manifest.epoch())
            .setTerm(manifest.applied().term())
            .setIndex(manifest.applied().index())
            .setRevision(manifest.revision())
            .setConfiguration(ByteString.copyFrom(kept.configuration().unsafeArray()));
    for (Manifest.File file : manifest.files()) {
      message.addFiles(
          CheckpointFile.newBuilder()
              .setName(file.name())
              .setBytes(file.bytes())
              .setSha256(ByteString.copyFrom(HexFormat.of().parseHex(file.sha256()))));
    }
    return message.build();
  }

  private static Failure stopping() {
    return Failure.of(Reason.OVERLOADED, "this node is stopping");
  }

  /**
   * Why this node must not send a snapshot now; empty if it may.
   *
   * <p>When the nodes compare their states, the majority wins. Snapshots of a corrupt state could
   * give that state the majority. If no majority agrees, the operator chooses the correct state by
   * making its node the leader, so then only the leader sends snapshots.
   */
  private Optional<Failure> refusal() {
    if (context.alarms().isRaised(Alarm.CORRUPT)) {
      return Optional.of(Failure.of(Reason.CORRUPT, "this node's state is corrupt"));
    }
    if (context.alarms().isRaised(Alarm.DISPUTED)
        && context.leadership().role() != Leadership.Role.LEADER) {
      return Optional.of(
          Failure.of(
              Reason.CORRUPT, "the nodes' states differ, so only the leader serves checkpoints"));
    }
    return Optional.empty();
  }

  /** Runs {@code task} on the thread after {@code delayNanos}; false if this is closed. */
  private boolean run(Runnable task, long delayNanos) {
    try {
      ScheduledFuture<?> unused = thread.schedule(task, delayNanos, TimeUnit.NANOSECONDS);
      return true;
    } catch (RejectedExecutionException closed) {
      return false;
    }
  }

  /**
   * Returns the checkpoint. Creates a new one if none covers {@code index}.
   *
   * @throws IOException with the reason why there is none
   */
  private Kept open(long index, boolean forRelay) throws IOException {
    lastUseNanos = context.ticker().nanos();
    Kept last = kept;
    if (last != null && last.checkpoint().manifest().applied().index() >= index) {
      return last;
    }
    long applied = context.store().applied().index();
    if (applied < index) {
      throw new IOException("only entry " + applied + " is applied, not " + index);
    }
    if (forRelay && readers > relayReaders) {
      throw new IOException("a node is downloading an older one");
    }
    delete();
    try {
      Kept made = make();
      kept = made;
      LOG.atInfo()
          .addKeyValue("node", context.selfId())
          .addKeyValue("index", made.checkpoint().manifest().applied().index())
          .addKeyValue("bytes", made.checkpoint().manifest().bytes())
          .addKeyValue("tookMillis", (context.ticker().nanos() - lastUseNanos) / 1_000_000)
          .log("created a checkpoint for another node");
      lastUseNanos = context.ticker().nanos();
      return made;
    } catch (StoreFault e) {
      context.faults().fatal("cannot create a checkpoint of the store", e);
      throw new IOException("the store failed", e);
    }
  }

  /** Fails if a new configuration was applied meanwhile: it may or may not be in the checkpoint. */
  private Kept make() throws IOException {
    Bytes before = configuration();
    Checkpoint checkpoint = context.checkpoints().checkpoints().take(this::reportProgress);
    try {
      if (!before.equals(configuration())) {
        throw new IOException("the cluster's nodes have just changed");
      }
    } catch (IOException e) {
      checkpoint.close();
      throw e;
    }
    return new Kept(checkpoint, before);
  }

  private Bytes configuration() throws IOException {
    try {
      return context.checkpoints().configuration().get();
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
  }

  private void reportProgress() {
    long now = context.ticker().nanos();
    for (Opening call : opening) {
      if (now - call.sinceNanos() >= REPORT_EVERY.toNanos()) {
        call.answer()
            .complete(
                new CallResult.Failed<>(Failure.of(Reason.OVERLOADED, Checkpoints.IN_PROGRESS)));
      }
    }
  }

  /**
   * The checkpoint with this id.
   *
   * @throws IOException if it was deleted: the caller has to open another one
   */
  private Checkpoint find(String id) throws IOException {
    lastUseNanos = context.ticker().nanos();
    Kept last = kept;
    if (last == null || !last.checkpoint().manifest().id().equals(id)) {
      throw new IOException("the copy " + id + " has expired");
    }
    return last.checkpoint();
  }

  private void deleteIfIdle() {
    boolean isIdle = context.ticker().nanos() - lastUseNanos > IDLE_MAX.toNanos();
    if (kept != null && readers == 0 && isIdle) {
      delete();
    }
  }

  private void delete() {
    Kept last = kept;
    kept = null;
    if (last != null) {
      last.checkpoint().close();
      LOG.atInfo()
          .addKeyValue("node", context.selfId())
          .addKeyValue("index", last.checkpoint().manifest().applied().index())
          .log("deleted a checkpoint");
    }
  }

  /**
   * Deletes the checkpoint. Afterwards the store may be closed. Blocks while a checkpoint is being
   * made.
   */
  @Override
  public void close() {
    run(this::delete, 0);
    thread.shutdown();
    try {
      if (!thread.awaitTermination(CLOSE_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
        LOG.atWarn().addKeyValue("node", context.selfId()).log("a checkpoint is still being made");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Sends one file of the checkpoint, from the offset that the caller asks for. */
  @Override
  public RequestListener<ReadCheckpointRequest> open(ResponseStream responses) {
    return new FileStream(responses);
  }

  /**
   * The transfer of one file to one node. Everything except gRPC's callbacks runs on the sender
   * thread.
   */
  private final class FileStream implements RequestListener<ReadCheckpointRequest> {
    private final ResponseStream responses;
    private final boolean forRelay;
    private volatile Optional<ReadCheckpointRequest> wanted = Optional.empty();
    private volatile boolean closed;
    private long offset;
    private boolean reading;
    private boolean over;
    private boolean scheduled;

    FileStream(ResponseStream responses) {
      this.responses = responses;
      forRelay = responses.source().relay() != null;
    }

    @Override
    public void request(ReadCheckpointRequest request) {
      PeerService.checkGroup(context, request.getGroupId());
      wanted = Optional.of(request);
      runSoon(() -> begin(request));
    }

    @Override
    public void ready() {
      if (wanted.isPresent()) {
        runSoon(this::sendNext);
      }
    }

    @Override
    public void finished() {
      if (wanted.isEmpty()) {
        responses.fail(Failure.of(Reason.INVALID_FIELD, "request", "there is none"));
      }
    }

    @Override
    public void closed() {
      closed = true;
      runSoon(this::end);
    }

    private void runSoon(Runnable step) {
      if (!run(step, 0)) {
        responses.fail(stopping());
      }
    }

    private void begin(ReadCheckpointRequest request) {
      offset = request.getOffset();
      if (closed || over) {
        return;
      }
      if (readers == READERS_MAX || (forRelay && relayReaders == RELAY_READERS_MAX)) {
        over = true;
        responses.fail(
            Failure.of(
                Reason.OVERLOADED,
                readers + " nodes are already downloading a checkpoint from this node"));
        return;
      }
      readers++;
      relayReaders += forRelay ? 1 : 0;
      reading = true;
      sendNext();
    }

    private void end() {
      over = true;
      if (reading) {
        reading = false;
        readers--;
        relayReaders -= forRelay ? 1 : 0;
        lastUseNanos = context.ticker().nanos();
      }
    }

    /** Sends the next chunk if it may be sent now, and schedules the one after it. */
    private void sendNext() {
      if (!reading || closed || scheduled || !responses.isReady()) {
        return;
      }
      Optional<Failure> refusal = refusal();
      if (refusal.isPresent()) {
        end();
        responses.fail(refusal.get());
        return;
      }
      long waitNanos = rate.waitNanos(context.ticker().nanos());
      if (waitNanos > 0) {
        sendNextAfter(waitNanos);
        return;
      }
      try {
        if (sendChunk()) {
          sendNextAfter(0);
        } else {
          end();
          responses.end();
        }
      } catch (IOException | IllegalArgumentException e) {
        end();
        responses.fail(Failure.of(Reason.NOT_FOUND, String.valueOf(e.getMessage())));
      }
    }

    private void sendNextAfter(long nanos) {
      scheduled =
          run(
              () -> {
                scheduled = false;
                sendNext();
              },
              nanos);
      if (!scheduled) {
        responses.fail(stopping());
      }
    }

    /** Returns false at the end of the file. */
    private boolean sendChunk() throws IOException {
      ReadCheckpointRequest request = wanted.orElseThrow();
      byte[] bytes = find(request.getId()).read(request.getName(), offset, CHUNK_BYTES);
      if (bytes.length == 0) {
        return false;
      }
      offset += bytes.length;
      rate.sent(bytes.length, context.ticker().nanos());
      ReadCheckpointResponse message =
          ReadCheckpointResponse.newBuilder()
              .setContent(UnsafeByteOperations.unsafeWrap(bytes))
              .build();
      responses.send(List.of(Bytes.wrap(message.toByteArray())));
      return true;
    }
  }

  /** Limits the bytes per second that are sent to all nodes together. Used by one thread. */
  public static final class RateLimiter {
    private static final long SECOND_NANOS = 1_000_000_000;

    /**
     * The sender may run this far ahead of the rate: shorter waits would cost more than they are
     * worth.
     */
    private static final long AHEAD_NANOS = 10_000_000;

    private final long bytesPerSecond;
    private long freeNanos;

    /**
     * @param nowNanos start of the first second
     */
    public RateLimiter(long bytesPerSecond, long nowNanos) {
      this.bytesPerSecond = bytesPerSecond;
      this.freeNanos = nowNanos;
    }

    /** How long to wait before the next bytes are sent. */
    public long waitNanos(long nowNanos) {
      return Math.max(0, freeNanos - AHEAD_NANOS - nowNanos);
    }

    /** Counts {@code bytes} as sent now. Idle time earns no credit. */
    public void sent(int bytes, long nowNanos) {
      long from = Math.max(freeNanos, nowNanos);
      freeNanos =
          from + Math.max(1, Math.multiplyExact((long) bytes, SECOND_NANOS) / bytesPerSecond);
    }
  }
}
