// SPDX-License-Identifier: Apache-2.0
package dev.stele.tests.contract;

import static dev.stele.client.Calls.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.client.Expect;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.LeaseRef;
import dev.stele.client.PutOptions;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.error.ErrorCause;
import dev.stele.client.error.SteleException;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.Kinds;
import java.lang.reflect.Method;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** One execution of a row, on its own thread and with its own names. */
final class Run {
  /** A kind with mutable bodies. */
  static final FactKind<AtomicLong> COUNTER =
      Kinds.of(
          "counter",
          body -> body.toString().getBytes(UTF_8),
          bytes -> counter(Long.parseLong(new String(bytes, UTF_8))));

  /** The longest TTL of any row. */
  static final Duration TTL = Duration.ofSeconds(20);

  /** Rows need no timeouts: {@link #awaitStep} reports where they are stuck. */
  static final Duration FOREVER = Duration.ofHours(1);

  private static final AtomicInteger NUMBERS = new AtomicInteger();

  final String name = "run" + NUMBERS.incrementAndGet();
  final String prefix = name + "/";
  final FactKey<AtomicLong> key = key("a");
  final Selector selector = Selector.prefix("counter/" + prefix);
  final Method row;
  final Column column;
  final Path directory;
  final String endpoint;

  /** The client under test. */
  final StoreClient store;

  /** A client that no column affects, to prepare and to verify. */
  final StoreClient witness;

  final Map<String, Spy.Call> calls = new ConcurrentHashMap<>();
  final CompletableFuture<Boolean> ended = new CompletableFuture<>();
  final Queue<String> violations = new ConcurrentLinkedQueue<>();
  volatile Supplier<?> status = () -> "none";
  volatile boolean hasBackgroundWork;
  volatile boolean hasThreads;
  volatile boolean hasSeed;
  private final Thread thread = new Thread(this::execute, "contract-" + name);

  /** The work of one thread. */
  interface Task {
    void run(int thread) throws Exception;
  }

  Run(Method row, Column column, Nodes.Client client, Nodes nodes) {
    this.row = row;
    this.column = column;
    this.witness = nodes.witness;
    this.directory = nodes.directory().resolve(name);
    this.store = spy(StoreClient.class, client.store);
    this.endpoint = client.endpoint();
  }

  static AtomicLong counter(long value) {
    return new AtomicLong(value);
  }

  /** Returns the value, or 0 without a fact. It changes the body, which no reader may notice. */
  static long value(Optional<Fact<AtomicLong>> fact) {
    return fact.map(it -> it.body().getAndSet(-1)).orElse(0L);
  }

  static void until(Callable<Boolean> condition) throws Exception {
    for (long millis = 10; !condition.call(); millis = Math.min(500, 2 * millis)) {
      Thread.sleep(millis);
    }
  }

  FactKey<AtomicLong> key(Object suffix) {
    return FactKey.of(COUNTER, prefix + suffix);
  }

  /** Puts an object that a callback has received under test. */
  @SuppressWarnings("unchecked") // The proxy implements the same interface.
  <T> T spy(Class<? super T> type, T object) {
    return (T) Spy.wrap(this, type, object);
  }

  /** Writes {@link #key} through the witness, and returns the revision. */
  long seed(long value) throws InterruptedException {
    hasSeed = true;
    PutOptions options = new PutOptions(Expect.anything(), column.binding(), List.of(), false);
    return await(witness.facts().put(key, counter(value), options)).modRevision();
  }

  <T> Optional<Fact<T>> stored(FactKey<T> other) throws InterruptedException {
    return await(witness.facts().get(other)).fact();
  }

  /**
   * Verifies a write of {@code value} that names no lease, which fails if the fact is bound. The
   * fact is unbound afterwards.
   */
  void assertPlainPut(long value, CompletableFuture<?> put) throws InterruptedException {
    if (column.binding().isPresent()) {
      assertThatThrownBy(() -> await(put))
          .isInstanceOfSatisfying(
              SteleException.class,
              bound -> assertThat(bound.errorCause()).contains(ErrorCause.FACT_BOUND));
      await(witness.facts().put(key, counter(value), PutOptions.none().unbound()));
    } else {
      await(put);
    }
    assertReplaced(value);
  }

  /** Verifies a put or a delete that leaves no bound fact. */
  void assertReplaced(long value) throws InterruptedException {
    assertStored(value, Optional.empty());
  }

  /** Verifies a read-modify-write, which keeps the binding. */
  void assertModified(long value) throws InterruptedException {
    assertStored(value, column.binding());
  }

  private void assertStored(long value, Optional<LeaseRef> binding) throws InterruptedException {
    Optional<Fact<AtomicLong>> fact = stored(key);
    assertThat(value(fact)).isEqualTo(value);
    assertThat(fact.flatMap(Fact::lease)).as("the binding").isEqualTo(binding);
  }

  /** Follows the start of background work, and says where that work reports faults. */
  void started(Supplier<?> reportsTo) throws Exception {
    status = reportsTo;
    assertThat(status.get()).isNotNull();
    column.started(this);
  }

  /** A fault may come and go here. The rest of the row verifies the recovery. */
  void running() throws Exception {
    hasBackgroundWork = true;
    column.running(this);
  }

  /** Runs the task on all of the column's threads at once, and returns their number. */
  int together(Task task) throws Exception {
    hasThreads = true;
    CyclicBarrier start = new CyclicBarrier(column.threads());
    List<FutureTask<Integer>> tasks = new ArrayList<>();
    try {
      for (int i = 0; i < column.threads(); i++) {
        tasks.add(
            new FutureTask<>(() -> {
              task.run(start.await());
              return 0;
            }));
        new Thread(tasks.get(i), thread.getName() + "-" + i).start();
      }
      for (FutureTask<Integer> started : tasks) {
        started.get();
      }
    } finally {
      tasks.forEach(started -> started.cancel(true));
    }
    return tasks.size();
  }

  void start() {
    thread.setDaemon(true);
    thread.start();
  }

  private void execute() {
    try {
      row.invoke(null, this);
      end();
    } catch (ReflectiveOperationException e) {
      Throwable cause = Objects.requireNonNullElse(e.getCause(), e);
      Throwable traced = cause.getSuppressed().length > 0 ? cause.getSuppressed()[0] : cause;
      fail(cause + " at " + lines(traced.getStackTrace()));
    }
  }

  /** Skips the rest of the row. */
  void end() {
    ended.complete(true);
    thread.interrupt();
  }

  void fail(String violation) {
    if (!ended.isDone()) {
      violations.add(
          row.getName()
              + (column instanceof Fault.Cell cell ? ", " + cell.target : "")
              + ": "
              + violation);
    }
    end();
  }

  /** Waits until each run has reached a step or ended. Fails the rest if none does for 2 min. */
  static void awaitStep(List<Run> runs, Function<Run, CompletableFuture<?>> step)
      throws InterruptedException, ExecutionException {
    List<Run> left = new ArrayList<>(runs);
    while (!left.isEmpty()) {
      try {
        CompletableFuture.anyOf(
                left.stream()
                    .flatMap(run -> Stream.of(run.ended, step.apply(run)))
                    .toArray(CompletableFuture<?>[]::new))
            .get(2, TimeUnit.MINUTES);
      } catch (TimeoutException e) {
        left.forEach(run ->
            run.fail(
                "stuck at "
                    + lines(run.thread.getStackTrace())
                    + " with status "
                    + run.status.get()));
      }
      left.removeIf(run -> run.ended.isDone() || step.apply(run).isDone());
    }
  }

  private static List<String> lines(StackTraceElement[] stack) {
    return Stream.of(stack)
        .filter(frame -> frame.getClassName().endsWith("Rows"))
        .map(frame -> frame.getFileName() + ":" + frame.getLineNumber())
        .toList();
  }
}
