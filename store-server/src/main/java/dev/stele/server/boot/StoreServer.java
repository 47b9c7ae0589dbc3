// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import com.google.common.util.concurrent.Uninterruptibles;
import dev.stele.server.boot.config.DataLocation;
import dev.stele.server.boot.config.Endpoint;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.port.Caller;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.Health;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Membership;
import dev.stele.server.port.Network;
import dev.stele.server.port.ReadIndex;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Ticker;
import dev.stele.snapshot.internal.JvmRestrictions;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.opentelemetry.api.OpenTelemetry;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One node of a cluster. A server process runs it, and any other program can embed it.
 *
 * <pre>{@code
 * StoreConfig config = StoreConfig.builder().dataDir(Path.of("data")).ports(7400).build();
 * try (StoreServer server = StoreServer.start(config)) {
 *   server.awaitReady(Duration.ofSeconds(10));
 *   …
 * }
 * }</pre>
 *
 * <p>Thread-safe. The node installs no signal handlers or shutdown hooks: close it, or the JVM may
 * not exit. If it cannot continue safely, for example because its disk fails, one of its threads
 * dies or the heap is exhausted, it stops, and the program continues. {@link #whenStopped} and
 * {@link #fault} report the cause. Restart it on the same data directory.
 *
 * <p>Start the nodes of one JVM from one class loader. If a copy of Stele in another class loader
 * tries a running node's directory, it is refused, but the operating system then releases that
 * node's lock on the directory.
 *
 * <p>The node's class loader can be unloaded after {@code close()}, but not if the node has ever
 * transferred leadership: idle threads of Ratis then hold it. So restart the JVM of a three-node
 * application instead of redeploying into it.
 *
 * <p>{@code Options.withOpenTelemetry} and {@code Options.withMeters} take library types, so they
 * need the unshaded {@code stele-server}. With that artifact, your versions of its libraries must
 * be at least Stele's, and you should set the logger {@code org.apache.ratis} to {@code WARN}.
 *
 * <p>Connections between nodes ignore the JVM's proxy settings.
 */
@SuppressWarnings("InvalidBlockTag") // Error Prone does not know that methods can be hidden.
public final class StoreServer implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(StoreServer.class);

  /** The interval between readiness checks. */
  private static final long READY_POLL_MILLIS = 20;

  /** The timeout of one readiness check. */
  private static final Duration READY_PROBE = Duration.ofMillis(500);

  /** The nodes in this JVM that have started and not stopped. */
  private static final AtomicInteger RUNNING = new AtomicInteger();

  /** Kept, because a library that the JVM has denied once hangs or fails differently afterwards. */
  private static final AtomicReference<@Nullable String> JVM_DENIAL = new AtomicReference<>();

  private final StoreConfig config;
  private final Options options;
  private final Supervisor supervisor;
  private final NodeThreads threads;
  private final LifecycleDriver lifecycle;
  private final ReopeningNode node;
  private final AtomicBoolean stopping = new AtomicBoolean();
  private final CountDownLatch stopped = new CountDownLatch(1);
  private final CompletableFuture<Optional<NodeFault>> end = new CompletableFuture<>();
  private volatile boolean removed;

  /** Only the supervisor's thread uses it. */
  private boolean stoppingAfterFault;

  private StoreServer(
      StoreConfig config,
      Options options,
      Supervisor supervisor,
      NodeThreads threads,
      LifecycleDriver lifecycle) {
    this.config = config;
    this.options = options;
    this.supervisor = supervisor;
    this.threads = threads;
    this.lifecycle = lifecycle;
    this.node = lifecycle.node();
  }

  /**
   * How a node integrates with its host program and the network.
   *
   * @param faults notified if the node cannot continue; empty: the node stops and records the cause
   *     in {@link StoreServer#fault}
   * @param network carries messages and calls; tests use it to cut links and pause nodes
   * @param applied wraps the store that entries are applied to; tests use it to make a node's state
   *     diverge
   * @param logLines the most recent log lines, for support bundles
   * @param openTelemetry records the node's spans; empty: the node does not trace
   * @param meters more metrics for the node to export
   */
  public record Options(
      Optional<FaultPolicy> faults,
      Ticker ticker,
      Network network,
      UnaryOperator<StateStore> applied,
      Optional<Supplier<List<String>>> logLines,
      Optional<OpenTelemetry> openTelemetry,
      Optional<MeterBinder> meters) {

    /** Without diagnostics from the host program. */
    public Options(
        Optional<FaultPolicy> faults,
        Ticker ticker,
        Network network,
        UnaryOperator<StateStore> applied) {
      this(faults, ticker, network, applied, Optional.empty(), Optional.empty(), Optional.empty());
    }

    /** For a node inside another program. */
    public static Options embedded() {
      return new Options(Optional.empty(), Ticker.SYSTEM, Network.REAL, UnaryOperator.identity());
    }

    public Options withFaults(FaultPolicy policy) {
      return new Options(
          Optional.of(policy), ticker, network, applied, logLines, openTelemetry, meters);
    }

    /**
     * Sets the node's only time source, which must be monotonic.
     *
     * @hidden
     */
    public Options withTicker(Ticker source) {
      return new Options(faults, source, network, applied, logLines, openTelemetry, meters);
    }

    /**
     * Sets the network between the nodes, for fault tests.
     *
     * @hidden
     */
    public Options withNetwork(Network between) {
      return new Options(faults, ticker, between, applied, logLines, openTelemetry, meters);
    }

    /**
     * Wraps the store that entries are applied to. Reads use the node's store as it is.
     *
     * @hidden
     */
    public Options withApplied(UnaryOperator<StateStore> wrapping) {
      return new Options(faults, ticker, network, wrapping, logLines, openTelemetry, meters);
    }

    /** Supplies the log lines for {@code stele doctor --bundle}, oldest first. */
    public Options withLogLines(Supplier<List<String>> recent) {
      return new Options(
          faults, ticker, network, applied, Optional.of(recent), openTelemetry, meters);
    }

    /**
     * Turns tracing on. Spans end on the node's own threads, so the span processor must not block.
     * The node never closes {@code telemetry}.
     */
    public Options withOpenTelemetry(OpenTelemetry telemetry) {
      return new Options(
          faults, ticker, network, applied, logLines, Optional.of(telemetry), meters);
    }

    /** Adds metrics to the node's own. They are bound again when the node installs a snapshot. */
    public Options withMeters(MeterBinder extra) {
      return new Options(
          faults, ticker, network, applied, logLines, openTelemetry, Optional.of(extra));
    }
  }

  /** Starts a node inside this program: {@link #start(StoreConfig, Options)}. */
  public static StoreServer start(StoreConfig config) {
    return start(config, Options.embedded());
  }

  /**
   * Starts a node. Blocks on disk I/O, and returns once the node listens, which may be before there
   * is a leader: see {@link #awaitReady}.
   *
   * @throws dev.stele.server.boot.config.ConfigException if {@code node.data-dir} is not set
   * @throws DataDirectoryException if the data directory does not belong to this node
   * @throws StartException if a component cannot be opened, for example because a port is in use
   */
  public static StoreServer start(StoreConfig config, Options options) {
    DataLocation.requireSet(config);
    refuseIfDenied(config, null);
    Supervisor supervisor = new Supervisor(config.node().id(), config.node().dataDir());
    FaultPolicy policy = options.faults().orElse(supervisor);
    NodeThreads threads =
        new NodeThreads(
            config.node().id(),
            options.faults().isEmpty()
                ? supervisor
                : (thread, cause) -> policy.fatal("thread " + thread.getName() + " died", cause));
    try {
      return threads.call("stele-start", () -> open(config, options, supervisor, threads));
    } catch (RuntimeException | Error e) {
      threads.stopReporting();
      threads.awaitEnd(false);
      JvmRestrictions.explain(e).ifPresent(JVM_DENIAL::set);
      refuseIfDenied(config, e);
      throw e;
    }
  }

  private static void refuseIfDenied(StoreConfig config, @Nullable Throwable cause) {
    String denial = JVM_DENIAL.get();
    if (denial != null) {
      String message = "node " + config.node().id() + " cannot start: " + denial;
      throw new StartException(message, cause, StartException.INPUT);
    }
  }

  private static StoreServer open(
      StoreConfig config, Options options, Supervisor supervisor, NodeThreads threads) {
    FaultPolicy policy = options.faults().orElse(supervisor);
    StoreServer server =
        new StoreServer(
            config, options, supervisor, threads, LifecycleDriver.open(config, options, policy));
    RUNNING.incrementAndGet();
    try {
      server.begin();
    } catch (RuntimeException | Error e) {
      // The caller gets no node that it could close.
      try {
        server.kill();
      } catch (RuntimeException closing) {
        e.addSuppressed(closing);
      }
      throw e;
    }
    return server;
  }

  private void begin() {
    warnOfTwoVoters();
    if (options.faults().isEmpty()) {
      supervisor.start(threads, this::stopAfterFault);
    }
    // On a new thread, because stopping waits for the one that runs this.
    lifecycle.start(() -> new Thread(this::leave, "stele-leave-" + nodeId()).start());
    Leadership.Standing standing = leadership().standing();
    LOG.atInfo()
        .addKeyValue("node", config.node().id())
        .addKeyValue("cluster", config.cluster().name())
        .addKeyValue("term", standing.term())
        .addKeyValue("revision", revision())
        .addKeyValue("applied", node.last().store().applied().index())
        .addKeyValue("api", apiAddress())
        .addKeyValue("raft", config.relay().isOn() ? "off" : config.raft().listen())
        .addKeyValue("http", httpAddress())
        .addKeyValue("data", config.node().dataDir())
        .addKeyValue("version", BuildVersion.text())
        .log("listening");
  }

  private void warnOfTwoVoters() {
    int voters = membership().members().voters().size();
    boolean founds = voters == 0 && !config.cluster().join() && !config.relay().isOn();
    if ((founds ? config.cluster().nodes().size() : voters) == 2) {
      LOG.atWarn()
          .addKeyValue("node", nodeId())
          .log(
              "the cluster has two voters, and tolerates no failure: it is unavailable while either"
                  + " is down or restarts. Add a third");
    }
  }

  private void leave() {
    LOG.atWarn()
        .addKeyValue("node", nodeId())
        .addKeyValue("data", config.node().dataDir())
        .log(
            "stopping, because this node was removed from the cluster. It cannot restart"
                + " with its data in {}, which can be deleted",
            config.node().dataDir());
    removed = true;
    stop("removed", true);
  }

  /** Whether the node stopped because the cluster removed it. */
  public boolean wasRemoved() {
    return removed;
  }

  public String nodeId() {
    return config.node().id();
  }

  public StoreConfig config() {
    return config;
  }

  /** The API address for clients and peers, with the actual port if port 0 was configured. */
  public Endpoint apiAddress() {
    return new Endpoint(config.api().listen().host(), node.last().api().port());
  }

  /** The address for metrics and health checks, with the actual port if port 0 was configured. */
  public Endpoint httpAddress() {
    return new Endpoint(config.http().listen().host(), node.last().http().port());
  }

  /**
   * This node's view of the leadership.
   *
   * @hidden
   */
  public Leadership leadership() {
    return new Leadership() {
      @Override
      public Standing standing() {
        return node.standing();
      }

      @Override
      public Health health() {
        return node.last().consensus().leadership().health();
      }
    };
  }

  /**
   * The cluster's membership, and operations that change it.
   *
   * @hidden
   */
  public Membership membership() {
    return node.last().consensus().membership();
  }

  /**
   * Writes a permission with this node's own full access, to bootstrap a cluster that enforces
   * authorization. Works only on the leader.
   *
   * @param name the name of the {@code stele-auth} fact, such as {@code grant/admin}
   * @param body its lines, such as {@code name spiffe://prod/client/alice} and {@code role admin}
   * @hidden
   */
  public CompletableFuture<Proposal> putPermission(String name, String body, Duration timeout) {
    Put put =
        new Put(
            Key.of(KindNames.AUTH + "/" + name),
            Bytes.utf8(body),
            Expect.ANYTHING,
            Optional.empty(),
            List.of());
    Principal self = Caller.nodeWithSecret(nodeId()).principal();
    return node.last()
        .consensus()
        .log()
        .propose(
            CallerCommand.of(self, put, node.last().store().meta()),
            options.ticker().nanos() + timeout.toNanos());
  }

  /** Revision of the last change that this node has applied. */
  public long revision() {
    return node.revision();
  }

  /** The failure that stopped the node, unless it was passed to a fault policy. */
  public Optional<NodeFault> fault() {
    return supervisor.first();
  }

  /**
   * Waits until this node is ready, as {@code /readyz} reports it, and has applied everything that
   * was committed before the call. A relay that is cut off is ready if it may serve local reads.
   *
   * @return false on timeout, or if the node stopped
   */
  public boolean awaitReady(Duration timeout) throws InterruptedException {
    long deadlineNanos = options.ticker().nanos() + timeout.toNanos();
    while (!stopping.get()) {
      if (isReady(deadlineNanos)) {
        return true;
      }
      if (options.ticker().nanos() - deadlineNanos >= 0
          || stopped.await(READY_POLL_MILLIS, TimeUnit.MILLISECONDS)) {
        return false;
      }
    }
    return false;
  }

  private boolean isReady(long deadlineNanos) throws InterruptedException {
    long probeNanos = options.ticker().nanos() + READY_PROBE.toNanos();
    long nanos = probeNanos - deadlineNanos < 0 ? probeNanos : deadlineNanos;
    NodeComponents now = node.last();
    if (!config.relay().isOn()) {
      if (!node.isOpen() || !isAdmitted(now, nanos)) {
        return false;
      }
      now.api().readiness().admitted();
    }
    return whyNotReady().isEmpty();
  }

  @SuppressWarnings("FutureReturnValueIgnored") // The inner future is awaited too.
  private static boolean isAdmitted(NodeComponents now, long nanos) throws InterruptedException {
    try {
      // On a thread of the node, because gRPC would leave thread-locals on the caller's.
      CompletableFuture<?> admission =
          CompletableFuture.supplyAsync(
                  () -> now.reads().linearizable(nanos), now.requests().readers())
              .thenCompose(inner -> inner);
      // Waiting in get would run the other tasks of the caller's pool.
      CountDownLatch done = new CountDownLatch(1);
      admission.whenComplete((result, failure) -> done.countDown());
      // Components that were just closed no longer enforce deadlines.
      return done.await(2 * READY_PROBE.toMillis(), TimeUnit.MILLISECONDS)
          && admission.get() instanceof ReadIndex.Admitted;
    } catch (RejectedExecutionException closed) {
      return false;
    } catch (ExecutionException e) {
      throw new IllegalStateException("cannot check the node's readiness", e.getCause());
    }
  }

  /**
   * Why this node is not ready, as {@code /readyz} reports it; empty if it is ready. Does not wait
   * for other nodes.
   */
  public Optional<String> whyNotReady() {
    Optional<NodeFault> fault = fault();
    if (fault.isPresent()) {
      return Optional.of("the node stopped after a fatal error: " + fault.get().what());
    }
    if (stopping.get()) {
      return Optional.of(removed ? "the node was removed from the cluster" : "the node is stopped");
    }
    Optional<String> reopening = Optional.of("the node is restarting");
    try {
      return node.isOpen() ? obstacle() : reopening;
    } catch (IllegalStateException closed) {
      return reopening;
    }
  }

  /**
   * Whether this node runs without data, and the leader has confirmed that the node is not a
   * member. The node then waits until an operator adds it.
   */
  public boolean isNonMember() {
    return !stopping.get() && fault().isEmpty() && lifecycle.state().isNonMember();
  }

  /** For {@link NodeMeters}. */
  void exportMeters(Function<MeterExport.Reading, Runnable> sink) {
    node.exportMeters(sink);
  }

  /**
   * Completes once the node has stopped: with the failure that stopped it, or empty after a
   * requested stop. Dependent stages run on the thread that stopped the node.
   */
  public CompletionStage<Optional<NodeFault>> whenStopped() {
    return end.minimalCompletionStage();
  }

  /** Waits until the node has stopped, for whatever reason. */
  public void awaitStopped() throws InterruptedException {
    stopped.await();
  }

  /**
   * Stops gracefully: transfers leadership, waits for requests in flight, and flushes the store.
   * Each of the first two steps takes at most about {@code node.stop-timeout}. Returns when the
   * node has stopped, even if another thread stopped it.
   */
  @Override
  public void close() {
    stop("orderly", true);
  }

  /**
   * Stops like a killed process, without a leadership transfer or a flush. For tests and failures.
   * No acknowledged write is lost.
   */
  public void kill() {
    stop("at once", false);
  }

  /** Why this node is not ready, human-readable; empty if it is ready. */
  Optional<String> obstacle() {
    return node.last().api().readiness().obstacle();
  }

  boolean isStopping() {
    return stopping.get();
  }

  private void stop(String manner, boolean graceful) {
    if (!stopping.compareAndSet(false, true)) {
      Uninterruptibles.awaitUninterruptibly(stopped);
      return;
    }
    boolean last = RUNNING.decrementAndGet() == 0;
    supervisor.dismiss();
    try {
      boolean unused =
          threads.call(
              "stele-close",
              () -> {
                closeComponents(manner, graceful);
                return true;
              });
    } finally {
      // A program with a fault policy of its own is usually about to exit.
      threads.awaitEnd(last && graceful && options.faults().isEmpty());
      announceStop(null);
    }
  }

  /** Runs on the supervisor's thread, which repeats it if it runs out of memory. */
  private void stopAfterFault() {
    if (!stoppingAfterFault) {
      if (!stopping.compareAndSet(false, true)) {
        return;
      }
      stoppingAfterFault = true;
      RUNNING.decrementAndGet();
    }
    Throwable failure = null;
    try {
      closeComponents("at once", false);
    } catch (RuntimeException | LinkageError e) {
      failure = e;
    }
    threads.awaitEnd(false);
    try {
      announceStop(failure);
    } catch (RuntimeException | LinkageError logFailed) {
      // The node has stopped. An uncaught exception could also end the application.
    }
  }

  private void closeComponents(String manner, boolean graceful) {
    threads.stopReporting();
    try {
      LOG.atInfo().addKeyValue("node", nodeId()).addKeyValue("manner", manner).log("stopping");
    } finally {
      lifecycle.end(
          !graceful
              ? NodeComponents::kill
              : removed ? NodeComponents::closeRemoved : NodeComponents::close);
    }
  }

  private void announceStop(@Nullable Throwable closeFailure) {
    try {
      supervisor.logFault();
      if (closeFailure != null) {
        LOG.atWarn()
            .addKeyValue("node", nodeId())
            .setCause(closeFailure)
            .log("the node did not stop cleanly");
      }
      LOG.atInfo().addKeyValue("node", nodeId()).log("stopped");
    } finally {
      stopped.countDown();
      end.complete(supervisor.first());
    }
  }
}
