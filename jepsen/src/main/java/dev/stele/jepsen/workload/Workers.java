// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.workload;

import dev.stele.client.ResponseInfo;
import dev.stele.client.StoreClient;
import dev.stele.client.StoreClientBuilder;
import dev.stele.client.error.Reason;
import dev.stele.client.error.SteleException;
import dev.stele.client.error.UnavailableException;
import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.history.Operation;
import dev.stele.jepsen.history.Operation.Outcome;
import dev.stele.jepsen.workload.HistoryRecorder.EventRecorder;
import io.grpc.ChannelCredentials;
import io.grpc.InsecureChannelCredentials;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The processes of one workload, each with a thread of its own. */
public final class Workers {
  /** How long the last operations may take: a request's timeout, and some more. */
  private static final long LAST_OPERATION_MILLIS = TimeUnit.SECONDS.toMillis(30);

  private static final long PACED_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private final Pacer pacer = new Pacer();
  private final Workload workload;
  private final HistoryRecorder recorder;
  private final List<Worker> workers = new ArrayList<>();
  private final List<Thread> threads = new ArrayList<>();
  private final ConcurrentLinkedQueue<String> problems = new ConcurrentLinkedQueue<>();
  private final long pauseNanos;
  private volatile boolean stopping;

  /**
   * The load that the processes make.
   *
   * @param processes at least 1
   * @param pause between two operations of one process, on average
   */
  public record Load(int processes, Duration pause) {}

  /** The processes that do a workload; {@link #start} starts them. */
  public Workers(
      Workload workload,
      HistoryRecorder recorder,
      Clients clients,
      Load load,
      SplittableRandom random) {
    this.workload = workload;
    this.recorder = recorder;
    workload.prepare(recorder);
    this.pauseNanos = load.pause().toNanos();
    for (int number = 0; number < load.processes(); number++) {
      Clients.Named shared = workload.isNeededByAll(number) ? clients.any : clients.of(number);
      Clients.Named client = workload.usesDefaultTimeout(number) ? clients.defaults() : shared;

      workers.add(
          new Worker(
              recorder,
              number,
              client,
              caller -> clients.of(client, caller).stele(),
              random.split()));
    }
  }

  Workload workload() {
    return workload;
  }

  /** Starts them. */
  public void start() {
    for (Worker worker : workers) {
      Thread thread = new Thread(() -> act(worker), "worker-" + worker.number());
      thread.setDaemon(true);
      threads.add(thread);
      thread.start();
    }
  }

  private void act(Worker worker) {
    try {
      while (!stopping) {
        if (!workload.isNeededByAll(worker.number()) && !pacer.tryBegin(recorder.now())) {
          LockSupport.parkNanos(PACED_POLL_NANOS);
          continue;
        }
        workload.act(worker);
        if (pauseNanos > 0) {
          LockSupport.parkNanos(worker.random().nextLong(2 * pauseNanos));
        }
      }
    } catch (RuntimeException fault) {
      failed(fault);
    }
  }

  private void failed(RuntimeException fault) {
    if (fault.getCause() instanceof SteleException failure && failure.reason() == Reason.CORRUPT) {
      recorder.observe(failure);
    } else {
      // A bug in this program, or an exception that the client should not throw: either invalidates
      // the test run.
      problems.add(fault.toString());
    }
  }

  /**
   * Turns the limit of one step per second on or off. It spares the processes that all need, whose
   * observations are evidence for the checkers.
   */
  public void pace(boolean on) {
    pacer.set(on);
  }

  /** Lets no new operation begin. */
  public void stop() {
    stopping = true;
  }

  /**
   * Waits until all have stopped.
   *
   * @param reads whether one of them makes the final reads
   */
  public void conclude(boolean reads) throws InterruptedException {
    long until = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(LAST_OPERATION_MILLIS);
    for (Thread thread : threads) {
      thread.join(Math.max(1, TimeUnit.NANOSECONDS.toMillis(until - System.nanoTime())));
      if (thread.isAlive()) {
        problems.add("a request does not end in its time");
      }
    }
    if (!reads) {
      return;
    }
    try {
      workload.conclude(workers.get(0));
    } catch (RuntimeException fault) {
      failed(fault);
    }
  }

  /** Problems other than the store's responses; empty in a successful run. */
  public List<String> problems() {
    return List.copyOf(problems);
  }

  /**
   * One process of a workload: it runs operations sequentially, and records the responses. An
   * operation of unknown outcome never ends, so the worker continues under a new process number.
   * Used by one thread.
   */
  public static final class Worker {
    private static final int LAST_TRIES = 10;

    private final HistoryRecorder recorder;
    private final Clients.Named client;
    private final Function<String, StoreClient> callers;
    private final int number;
    private final SplittableRandom random;
    private long process;

    /**
     * A process without any operation.
     *
     * @param number within its workload, from 0
     * @param client which several may share
     * @param callers the same client for other callers
     */
    Worker(
        HistoryRecorder recorder,
        int number,
        Clients.Named client,
        Function<String, StoreClient> callers,
        SplittableRandom random) {
      this.recorder = recorder;
      this.number = number;
      this.client = client;
      this.callers = callers;
      this.random = random;
      this.process = recorder.nextProcess();
    }

    int number() {
      return number;
    }

    StoreClient client() {
      return client.stele();
    }

    /** Its client, using the test run's protocol. */
    Store store() {
      return client.store();
    }

    /** A client like its own that presents the certificate of {@code caller}. */
    StoreClient clientOf(String caller) {
      return callers.apply(caller);
    }

    SplittableRandom random() {
      return random;
    }

    /** The present time, for an operation's call. */
    long now() {
      return recorder.now();
    }

    /**
     * Waits for an answer.
     *
     * @throws SteleException when the request did not succeed
     */
    static <A> A await(CompletableFuture<A> answer) {
      try {
        return answer.join();
      } catch (CompletionException e) {
        if (e.getCause() instanceof SteleException failure) {
          throw failure;
        }
        throw e;
      }
    }

    /**
     * Retries a final read until it gets a response: a node that was just healed may still have no
     * leader.
     *
     * @param read makes the read, and returns whether it got a response
     */
    static void readAtLast(BooleanSupplier read) {
      for (int tries = 1; !read.getAsBoolean() && tries < LAST_TRIES; tries++) {
        // Each try takes up to a request's timeout.
      }
    }

    /** Records an answer. */
    void ok(long call, Action action, long revision, ResponseInfo info) {
      ok(call, action, Store.Answer.of(revision, info));
    }

    /** Records an answer. */
    void ok(long call, Action action, Store.Answer answer) {
      long end = now();
      recorder.leaders().observe(answer.term(), answer.leader(), end);
      add(call, end, Outcome.OK, answer.node(), answer.revision(), action, "");
    }

    /**
     * Records an answer that does not name its node.
     *
     * @param revision 0 when it has none
     */
    void ok(long call, Action action, long revision) {
      add(call, now(), Outcome.OK, "", revision, action, "");
    }

    /** Another process of the same history, for events. */
    EventRecorder listener() {
      return new EventRecorder(recorder);
    }

    /** Records an event. */
    void saw(Action action) {
      long now = now();
      add(now, now, Outcome.OK, "", 0, action, "");
    }

    /** Records from when to when this process believed that it held a lease. */
    void believed(long from, long to, String lease, long token) {
      add(from, to, Outcome.OK, "", 0, new Action.Believe(lease, token), "");
    }

    /** Records an operation that certainly had no effect. */
    void failed(long call, Action action, String why) {
      add(call, now(), Outcome.FAILED, "", 0, action, why);
    }

    /** Records a read that failed. */
    void unread(long call, Action action, SteleException failure) {
      recorder.observe(failure);
      add(call, now(), Outcome.FAILED, "", 0, action, words(failure));
    }

    /** Records a write that failed, and whether it may have happened. */
    void unwritten(long call, Action action, SteleException failure) {
      recorder.observe(failure);
      Outcome outcome = failure.mayHaveHappened() ? Outcome.UNKNOWN : Outcome.FAILED;
      add(call, now(), outcome, "", 0, action, words(failure));
      if (outcome == Outcome.UNKNOWN) {
        process = recorder.nextProcess();
      }
    }

    private static String words(SteleException failure) {
      return failure.reason() + ": " + failure.getMessage();
    }

    private void add(
        long call,
        long end,
        Outcome outcome,
        String node,
        long revision,
        Action action,
        String error) {
      recorder.add(
          new Operation(
              process,
              client.name(),
              node,
              call,
              end,
              outcome,
              revision,
              action,
              error.isEmpty() ? null : error));
    }
  }

  /**
   * The clients of a test run: one pinned to each node, one that finds the leader, and one without
   * sessions.
   */
  public static final class Clients implements AutoCloseable {
    /** Shorter than most faults, so that outcomes stay unknown. */
    private static final Duration TIMEOUT = Duration.ofSeconds(2);

    /** That of {@link StoreClientBuilder#requestTimeout}. */
    private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(5);

    /** Long enough for the response that a partitioned leader sends when it steps down. */
    private static final Duration LONG_TIMEOUT = Duration.ofSeconds(8);

    /** The clients' identity, unless a workload has its own callers. */
    public static final String EVERYBODY = "everybody";

    private final BiConsumer<StoreClientBuilder, String> identify;
    private final Map<String, EtcdListener> etcd;

    /** For a cluster that is reached only through etcd's protocol; null for any other. */
    private final @Nullable ChannelCredentials onlyEtcd;

    private final Duration sessionTimeout;
    private final List<Named> all = new ArrayList<>();
    private final Named any;
    private final Map<String, Named> others = new ConcurrentHashMap<>();
    private final Map<String, List<String>> routes = new ConcurrentHashMap<>();

    /** A client and its name in the history. */
    record Named(
        String name,
        List<String> endpoints,
        boolean sessions,
        @Nullable StoreClient client,
        Store store) {
      StoreClient stele() {
        return Objects.requireNonNull(
            client, "the cluster is reached only through etcd's protocol");
      }
    }

    /** Where the node with this id serves etcd's protocol. */
    public record EtcdListener(String node, String endpoint) {}

    /** One client for all processes, for a cluster whose nodes come and go. */
    public Clients(StoreClient shared) {
      identify = (builder, caller) -> {};
      etcd = Map.of();
      onlyEtcd = null;
      sessionTimeout = TIMEOUT;
      any = new Named("any", List.of(), true, shared, new SteleStore(shared));
      all.add(any);
    }

    /** Clients of Stele's own protocol. */
    public Clients(List<String> endpoints, BiConsumer<StoreClientBuilder, String> identify) {
      this(endpoints, Map.of(), identify);
    }

    /**
     * The clients connect on first use.
     *
     * @param etcd the listener that belongs to each of {@code endpoints}; empty for Stele's own
     *     protocol
     * @param identify configures a client to authenticate to the nodes of a secure cluster
     */
    public Clients(
        List<String> endpoints,
        Map<String, EtcdListener> etcd,
        BiConsumer<StoreClientBuilder, String> identify) {
      this(endpoints, etcd, identify, null, TIMEOUT);
    }

    private Clients(
        List<String> endpoints,
        Map<String, EtcdListener> etcd,
        BiConsumer<StoreClientBuilder, String> identify,
        @Nullable ChannelCredentials onlyEtcd,
        Duration sessionTimeout) {
      this.sessionTimeout = sessionTimeout;
      this.identify = identify;
      this.etcd = etcd;
      this.onlyEtcd = onlyEtcd;
      for (int node = 0; node < endpoints.size(); node++) {
        String name = endpoints.size() == 1 ? "tunnel" : "at-n" + (node + 1);
        all.add(named(name, List.of(endpoints.get(node)), true, EVERYBODY));
      }
      any = named("any", endpoints, true, EVERYBODY);
      all.add(any);
      all.add(named("no-session", endpoints, false, EVERYBODY));
    }

    /** Clients that use nothing but etcd's protocol, so the cluster can be a real etcd. */
    public static Clients ofEtcd(List<String> endpoints, ChannelCredentials credentials) {
      return ofEtcd(endpoints, credentials, TIMEOUT);
    }

    static Clients ofEtcd(
        List<String> endpoints, ChannelCredentials credentials, Duration timeout) {
      Map<String, EtcdListener> listeners =
          endpoints.stream().collect(Collectors.toMap(it -> it, it -> new EtcdListener(it, it)));
      return new Clients(endpoints, listeners, (builder, caller) -> {}, credentials, timeout);
    }

    private Named named(String name, List<String> endpoints, boolean sessions, String caller) {
      return named(name, endpoints, sessions, caller, sessions ? sessionTimeout : LONG_TIMEOUT);
    }

    private Named named(
        String name, List<String> endpoints, boolean sessions, String caller, Duration timeout) {

      List<EtcdListener> listeners = endpoints.stream().map(etcd::get).toList();
      if (onlyEtcd != null) {
        Store store = new EtcdStore(new EtcdNodes(listeners, onlyEtcd, null, timeout));
        return new Named(name, endpoints, sessions, null, store);
      }
      StoreClientBuilder builder =
          StoreClient.builder()
              .endpoints(endpoints)
              .requestTimeout(timeout)
              .sessions(sessions)
              // A client with one endpoint stays at that node, whichever node is leader.
              .discovery(endpoints.size() > 1);
      identify.accept(builder, caller);
      StoreClient client = builder.build();
      if (etcd.isEmpty()) {
        return new Named(name, endpoints, sessions, client, new SteleStore(client));
      }
      Store store =
          new EtcdStore(
              new EtcdNodes(listeners, InsecureChannelCredentials.create(), client, timeout));
      return new Named(name, endpoints, sessions, client, store);
    }

    Named any() {
      return any;
    }

    /** Like {@link #any}, with the Java client's default timeout and its own connections. */
    Named defaults() {
      // An etcd client would spend that whole time at a silent node.
      if (!etcd.isEmpty() || any.endpoints().isEmpty()) {
        return any;
      }
      return others.computeIfAbsent(
          "defaults", name -> named(name, any.endpoints(), true, EVERYBODY, DEFAULT_TIMEOUT));
    }

    /** A client for each endpoint. */
    List<Named> pinned() {
      return all.subList(0, pinnedCount());
    }

    /** The number of endpoints. */
    public int pinnedCount() {
      return any.endpoints().size();
    }

    /** The client of a process. */
    Named of(int process) {
      return all.get(process % all.size());
    }

    /** The same client as another caller. */
    Named of(Named client, String caller) {
      return others.computeIfAbsent(
          client.name() + " " + caller,
          key ->
              named(
                  client.name(),
                  routes.getOrDefault(caller, client.endpoints()),
                  client.sessions(),
                  caller));
    }

    /** Makes {@code caller} use other endpoints. Relays do not forward changes to permissions. */
    public void route(String caller, List<String> endpoints) {
      routes.put(caller, endpoints);
    }

    /** The names of the clients that get any answer from a node, even a refusal. */
    public List<String> reachingTheCluster() {
      List<CompletableFuture<List<String>>> probes =
          Stream.concat(all.stream(), others.values().stream()).map(Clients::probe).toList();
      return probes.stream().flatMap(probe -> probe.join().stream()).toList();
    }

    private static CompletableFuture<List<String>> probe(Named named) {
      return named
          .stele()
          .leases()
          .get("probe")
          .handle((answer, thrown) -> {
            Throwable cause = thrown instanceof CompletionException ? thrown.getCause() : thrown;
            return cause instanceof UnavailableException ? List.of() : List.of(named.name());
          });
    }

    @Override
    public void close() {
      Stream.concat(all.stream(), others.values().stream())
          .forEach(each -> {
            each.store().close();
            if (each.client() != null) {
              each.stele().close();
            }
          });
    }
  }
}
