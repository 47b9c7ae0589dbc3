// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.proto.v1.NodeStatus;
import dev.stele.server.common.NodeTls;
import dev.stele.server.consensus.RemoteCheckpoint.ChunkStream;
import dev.stele.server.consensus.RemoteCheckpoint.Offer;
import dev.stele.server.consensus.ratis.InstallRequest;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.Manifest;
import dev.stele.server.port.Membership.Nodes;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Receiver;
import dev.stele.server.port.Receiver.Missing;
import dev.stele.server.port.Receiver.RefusedException;
import dev.stele.server.port.Receiver.Staging;
import dev.stele.server.port.Ticker;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Downloads a snapshot from a peer when the leader's log no longer has the entries that this node
 * needs. Meanwhile the node continues with its own state. It switches to the snapshot once the
 * download is complete and the node has reopened.
 *
 * <p>All nodes are asked for their status in parallel, and one that responds becomes the source. A
 * follower is preferred, to keep the load off the leader's disk. A node whose state may be corrupt
 * is never used.
 *
 * <p>An interrupted download resumes where it stopped, from the same node if that node still has
 * the snapshot. The download is abandoned if the log turns out to have all the entries, as a new
 * leader's log may.
 */
public final class CheckpointDownloader implements AutoCloseable {
  private static final Duration FIRST_PAUSE = Duration.ofMillis(500);
  private static final Duration LONGEST_PAUSE = Duration.ofSeconds(15);

  /**
   * How long to wait for the other nodes once one has reported a healthy state. A slower node may
   * be partitioned.
   */
  private static final Duration ANSWERS_IN = Duration.ofSeconds(1);

  private static final Duration LOG_INTERVAL = Duration.ofSeconds(5);
  private static final long CLOSE_TIMEOUT_MILLIS = 10_000;
  private static final Logger LOG = LoggerFactory.getLogger(CheckpointDownloader.class);

  private final Setup setup;
  private final String selfId;
  private final Counter copied;
  private final CountDownLatch closing = new CountDownLatch(1);
  private volatile @Nullable InstallRequest need;
  private volatile List<RemoteCheckpoint> open = List.of();
  private final AtomicLong steps = new AtomicLong(1);
  private volatile Optional<String> status = Optional.empty();
  private volatile boolean verifying;
  private Optional<String> last = Optional.empty();
  private @Nullable Thread worker;
  private boolean done;
  private long loggedNanos;

  public CheckpointDownloader(Setup setup) {
    this.setup = setup;
    this.loggedNanos = setup.ticker().nanos();
    this.selfId = setup.identity().memberId();
    this.copied =
        Counter.builder("stele.checkpoint.bytes")
            .description("Bytes of snapshots downloaded from peers")
            .baseUnit("bytes")
            .register(setup.meters());
  }

  /**
   * Starts a download unless one is in progress. Called when a leader reports that this node needs
   * a snapshot. Any thread; does not block.
   */
  public synchronized void needed(InstallRequest requested) {
    need = requested;
    if (worker == null && !done && closing.getCount() > 0) {
      Thread begun = new Thread(this::run, "stele-copier-" + selfId);
      begun.setDaemon(true);
      worker = begun;
      begun.start();
    }
  }

  /**
   * A human-readable description of the download and its source, or of why it is failing. Empty if
   * no snapshot is needed.
   */
  public Optional<String> copying() {
    return status;
  }

  /** A positive number that grows while the download makes progress. Any thread. */
  public long steps() {
    // RocksDB reports no progress while it verifies a large state.
    return verifying ? steps.incrementAndGet() : steps.get();
  }

  private void run() {
    try {
      boolean whole = copy();
      synchronized (this) {
        done = whole;
        worker = null;
      }
      if (whole) {
        setup.whole().run();
      } else {
        status = Optional.empty();
      }
    } catch (InterruptedException e) {
      throw new IllegalStateException("unexpected interrupt", e);
    } catch (RuntimeException | Error e) {
      setup.faults().fatal("installing a snapshot from a peer failed", e);
    }
  }

  /** Returns true once a copy is complete, and false when none is needed any more. */
  private boolean copy() throws InterruptedException {
    long pauseMillis = FIRST_PAUSE.toMillis();
    while (!isClosing() && isNeeded()) {
      if (copyFromAny()) {
        return true;
      }
      boolean unusedClosed = closing.await(pauseMillis, TimeUnit.MILLISECONDS);
      pauseMillis = Math.min(2 * pauseMillis, LONGEST_PAUSE.toMillis());
    }
    if (!isClosing()) {
      LOG.atInfo()
          .addKeyValue("node", selfId)
          .log("caught up from the Raft log, so no snapshot is needed");
    }
    return false;
  }

  private boolean copyFromAny() throws InterruptedException {
    List<RemoteCheckpoint> nodes =
        sources().stream()
            .map(source ->
                new RemoteCheckpoint(source, setup.groupId(), setup.identity(), setup.tls()))
            .toList();
    open = nodes;
    try {
      for (RemoteCheckpoint node : isClosing() ? List.<RemoteCheckpoint>of() : answering(nodes)) {
        if (isClosing() || !isNeeded()) {
          return false;
        }
        if (copyFrom(node)) {
          return true;
        }
      }
      return false;
    } finally {
      open = List.of();
      nodes.forEach(RemoteCheckpoint::close);
    }
  }

  /**
   * The {@code nodes} that report a healthy state, in the same order. Waits briefly for all of
   * them, and longer only while none is healthy.
   */
  private List<RemoteCheckpoint> answering(List<RemoteCheckpoint> nodes)
      throws InterruptedException {
    Map<RemoteCheckpoint, CompletableFuture<NodeStatus>> asked = new HashMap<>();
    BlockingQueue<RemoteCheckpoint> answered = new ArrayBlockingQueue<>(nodes.size() + 1);
    for (RemoteCheckpoint node : nodes) {
      CompletableFuture<NodeStatus> status = node.status();
      asked.put(node, status);
      CompletableFuture<NodeStatus> unused =
          status.whenComplete((response, failure) -> answered.add(node));
    }
    long enoughNanos = 0;
    Set<RemoteCheckpoint> sound = new HashSet<>();
    for (int i = 0; i < nodes.size(); i++) {
      long waitNanos =
          sound.isEmpty()
              ? 2 * RemoteCheckpoint.STATUS_TIMEOUT.toNanos()
              : enoughNanos - setup.ticker().nanos();
      RemoteCheckpoint node = answered.poll(waitNanos, TimeUnit.NANOSECONDS);
      if (node == null) {
        break;
      }
      if (isSound(node, asked.get(node))) {
        enoughNanos = sound.isEmpty() ? setup.ticker().nanos() + ANSWERS_IN.toNanos() : enoughNanos;
        sound.add(node);
      }
    }
    return nodes.stream().filter(sound::contains).toList();
  }

  private boolean isSound(RemoteCheckpoint node, CompletableFuture<NodeStatus> status) {
    try {
      RemoteCheckpoint.requireSound(status);
      return true;
    } catch (RefusedException e) {
      failed(node, "rejected a snapshot", e);
    } catch (IOException e) {
      failed(node, "cannot request a snapshot", e);
    }
    return false;
  }

  private boolean isClosing() {
    return closing.getCount() == 0;
  }

  private InstallRequest need() {
    InstallRequest requested = need;
    if (requested == null) {
      throw new IllegalStateException("no snapshot was requested");
    }
    return requested;
  }

  private boolean isNeeded() {
    return setup.committed().getAsLong() < need().index();
  }

  /**
   * The other nodes in order of preference: the previous source, then followers, then the leader.
   */
  private List<NodeAddress> sources() {
    InstallRequest requested = need();
    // This node may have missed a move, so it also tries the addresses that the leader uses.
    List<NodeAddress> nodes = new ArrayList<>(requested.nodes());
    setup.roster().nodes().stream().filter(node -> !nodes.contains(node)).forEach(nodes::add);
    nodes.removeIf(node -> node.id().equals(selfId));
    nodes.sort(
        Comparator.comparing((NodeAddress node) -> !Optional.of(node.id()).equals(last))
            .thenComparing(node -> node.id().equals(requested.leader()))
            .thenComparing(NodeAddress::id));
    return nodes;
  }

  private boolean copyFrom(RemoteCheckpoint node) throws InterruptedException {
    try {
      Optional<Offer> offer = node.open(need().index());
      while (offer.isEmpty()) {
        if (isClosing() || !isNeeded()) {
          return false;
        }
        steps.incrementAndGet();
        report("waiting for " + node.source().id() + " to create a snapshot");
        offer = node.open(need().index());
      }
      last = Optional.of(node.source().id());
      take(node, node.source().id(), offer.get());
      return true;
    } catch (RefusedException e) {
      last = Optional.empty();
      failed(node, "rejected a snapshot", e);
    } catch (IOException e) {
      failed(node, "cannot download a snapshot", e);
    }
    return false;
  }

  private void failed(RemoteCheckpoint node, String what, Exception why) {
    String source = node.source().id() + " at " + node.source().api();
    status = Optional.of("%s from %s: %s".formatted(what, source, why.getMessage()));
    if (!isClosing()) {
      LOG.atWarn()
          .addKeyValue("node", selfId)
          .addKeyValue("from", node.source().id())
          .addKeyValue("why", why.getMessage())
          .log("{} from {}: {}", what, source, why.getMessage());
    }
  }

  private void take(RemoteCheckpoint node, String source, Offer offer)
      throws IOException, RefusedException, InterruptedException {
    Manifest manifest = offer.manifest();
    long begunNanos = setup.ticker().nanos();
    loggedNanos = begunNanos;
    try (Staging staging = setup.intake().begin(manifest)) {
      Progress begun = Progress.of(source, manifest, staging.missing());
      status = Optional.of(begun.toString());
      logProgress("downloading a snapshot", manifest, begun, begun.done(), begunNanos);
      while (staging.missing().isPresent()) {
        fetch(node, source, manifest, staging, begun.done(), begunNanos);
      }
      // The source may have detected corruption in its state during the download.
      RemoteCheckpoint.requireSound(node.status());
      verifying = true;
      staging.verify(bytes -> verified(source, manifest, bytes));
      // Once the node has reopened on it, an outdated snapshot would cost another whole download,
      // which could end the same way. Until then, a newer one needs only the files that differ.
      requireCurrent(manifest);
      // Write the marker file first: once the download is complete, the next start uses it.
      setup.note().write(manifest.applied(), offer.configuration());
      staging.complete();
      logProgress(
          "downloaded a snapshot",
          manifest,
          Progress.of(source, manifest, Optional.empty()),
          begun.done(),
          begunNanos);
    } finally {
      verifying = false;
    }
  }

  private void verified(String source, Manifest manifest, long bytes) {
    long percent = new Progress(source, bytes, manifest.bytes()).percent();
    report("verifying the snapshot from " + source + ": " + percent + "%");
  }

  /** Sets the status, and logs it from time to time. */
  private void report(String text) {
    status = Optional.of(text);
    if (setup.ticker().nanos() - loggedNanos > LOG_INTERVAL.toNanos()) {
      loggedNanos = setup.ticker().nanos();
      LOG.atInfo().addKeyValue("node", selfId).log("{}", text);
    }
  }

  /** Copies what is missing of one file. */
  private void fetch(
      RemoteCheckpoint node,
      String source,
      Manifest manifest,
      Staging staging,
      long before,
      long begunNanos)
      throws IOException, InterruptedException {
    Missing at = staging.missing().orElseThrow();
    try (ChunkStream pieces = node.read(manifest.id(), at)) {
      while (true) {
        requireOfUse(manifest);
        byte[] piece = pieces.next().orElseThrow(() -> new IOException("a file is truncated"));
        if (piece.length == 0 || piece.length > at.bytes()) {
          throw new IOException("a chunk has an invalid size of " + piece.length + " bytes");
        }
        staging.add(at, piece);
        copied.increment(piece.length);
        Optional<Missing> next = staging.missing();
        Progress now = Progress.of(source, manifest, next);
        status = Optional.of(now.toString());
        steps.incrementAndGet();
        if (setup.ticker().nanos() - loggedNanos > LOG_INTERVAL.toNanos()) {
          loggedNanos = setup.ticker().nanos();
          logProgress("downloading a snapshot", manifest, now, before, begunNanos);
        }
        Missing expected =
            new Missing(at.name(), at.offset() + piece.length, at.bytes() - piece.length);
        if (!next.equals(Optional.of(expected))) {
          return;
        }
        at = expected;
      }
    }
  }

  private void requireOfUse(Manifest manifest) throws IOException {
    if (isClosing()) {
      throw new IOException("this node is stopping");
    }
    requireCurrent(manifest);
    if (setup.committed().getAsLong() >= manifest.applied().index()) {
      throw new IOException("this node has already caught up from the Raft log");
    }
  }

  private void requireCurrent(Manifest manifest) throws IOException {
    if (need().index() > manifest.applied().index()) {
      throw new IOException("the leader has purged more of its log, so a newer snapshot is needed");
    }
  }

  private void logProgress(
      String what, Manifest manifest, Progress now, long before, long begunNanos) {
    long millis = Math.max(1, (setup.ticker().nanos() - begunNanos) / 1_000_000);
    LOG.atInfo()
        .addKeyValue("node", selfId)
        .addKeyValue("from", now.source())
        .addKeyValue("index", manifest.applied().index())
        .addKeyValue("bytes", now.done())
        .addKeyValue("ofBytes", now.total())
        .addKeyValue("percent", now.percent())
        .addKeyValue("kbPerSecond", (now.done() - before) / millis)
        .log("{} from {}: {}%", what, now.source(), now.percent());
  }

  /**
   * Stops the download. Downloaded data is kept, and the download resumes after a restart. Blocks
   * for a few seconds at most.
   */
  @Override
  public void close() {
    closing.countDown();
    open.forEach(RemoteCheckpoint::close);
    Thread running;
    synchronized (this) {
      running = worker;
    }
    try {
      if (running != null && running != Thread.currentThread()) {
        running.join(CLOSE_TIMEOUT_MILLIS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * The dependencies of a {@link CheckpointDownloader}.
   *
   * @param groupId the Raft group id
   * @param intake assembles the snapshot
   * @param committed index of the last entry that this node knows to be committed
   * @param note written before a snapshot may replace this node's state
   * @param whole runs when the download is complete, to reopen the node. Must not block
   */
  public record Setup(
      PeerIdentity identity,
      NodeTls tls,
      String groupId,
      Nodes roster,
      Receiver intake,
      LongSupplier committed,
      Note note,
      Runnable whole,
      Ticker ticker,
      MeterRegistry meters,
      FaultPolicy faults) {
    /**
     * Writes a marker file that tells the log check that the store may be an installed snapshot.
     */
    @FunctionalInterface
    public interface Note {
      /**
       * Returns once the marker file is durable.
       *
       * @param position the last entry that the snapshot includes
       * @param configuration Raft's configuration entry for that position; may be empty
       */
      void write(LogPosition position, Bytes configuration) throws IOException;
    }
  }

  /**
   * The progress of a download.
   *
   * @param source the source node
   * @param done bytes downloaded
   * @param total size of the snapshot in bytes
   */
  record Progress(String source, long done, long total) {
    /** Files come in the manifest's order. */
    static Progress of(String source, Manifest manifest, Optional<Missing> missing) {
      long total = manifest.bytes();
      if (missing.isEmpty()) {
        return new Progress(source, total, total);
      }
      long done = missing.get().offset();
      for (Manifest.File file : manifest.files()) {
        if (file.name().equals(missing.get().name())) {
          break;
        }
        done += file.bytes();
      }
      return new Progress(source, done, total);
    }

    long percent() {
      return total == 0 ? 100 : done * 100 / total;
    }

    /** A human-readable description. */
    @Override
    public String toString() {
      return "installing a snapshot from " + source + ": " + percent() + "%";
    }
  }
}
