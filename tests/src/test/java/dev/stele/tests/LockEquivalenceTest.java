// SPDX-License-Identifier: Apache-2.0
package dev.stele.tests;

import static java.util.concurrent.CompletableFuture.runAsync;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.Calls;
import dev.stele.client.FactKey;
import dev.stele.client.FencedLock;
import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseState;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.StoreClientBuilder;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.testing.StoreExtension;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs the same programs on {@link ReentrantLock} and on {@link FencedLock}, in each place where
 * Java runs code.
 */
@Tag("integration")
@SuppressWarnings("LockNotBeforeTry") // the results of the single calls are under test
final class LockEquivalenceTest {
  private static final Duration TTL = Duration.ofHours(1);
  private static final int TASKS = 6;

  @RegisterExtension static final StoreExtension STORE = StoreExtension.nodes(1).build();

  @AutoClose private final StoreClient store = builder().build();
  private final List<ExecutorService> pools = new ArrayList<>();
  @AutoClose private StoreClient locker = store;

  enum Place {
    PLATFORM_THREADS,
    COMMON_POOL,
    OWN_FORK_JOIN_POOL,
    PARALLEL_STREAM,
    VIRTUAL_THREADS,
    TIMER_OF_FUTURES,
    FUTURE_CALLBACKS,
    CALLBACKS_ON_ONE_THREAD,
    WATCH_LISTENERS,
    LEASE_LISTENERS,
    LEASE_TASKS
  }

  /** Starts tasks in one place. */
  private interface Runner {
    CompletableFuture<?> start(List<Runnable> tasks);
  }

  private interface Step {
    void run() throws Exception;
  }

  @AfterEach
  void stopThePools() {
    pools.forEach(ExecutorService::shutdownNow);
  }

  @ParameterizedTest
  @EnumSource
  void programsGiveEqualResults(Place place) throws Exception {
    Runner runner = runner(place);
    List<Object> expected = new Programs(runner, ReentrantLock::new).results();
    assertThat(expected).contains("counted " + (TASKS + 4) + " with 1 holds");
    assertThat(new Programs(runner, () -> locker.lock(unique(), TTL)).results())
        .isEqualTo(expected);
    assertThat(
            new Programs(runner, () -> locker.readWriteLock(unique(), TTL).writeLock()).results())
        .as("a write lock")
        .isEqualTo(expected);
  }

  @Test
  void lockingOnTheTransportThreadFailsAtOnce() throws Exception {
    locker = builder().callbackExecutor(Runnable::run).build();
    FencedLock lock = locker.lock(unique(), TTL);
    for (Step call :
        List.<Step>of(lock::lock, lock::hold, lock::tryLock, () -> lock.tryLock(60, SECONDS))) {
      assertThat(runAsync(task(call), this::inCallback))
          .failsWithin(30, SECONDS)
          .withThrowableThat()
          .havingRootCause()
          .isInstanceOf(IllegalStateException.class)
          .withMessageContaining("leases().acquire");
    }
    assertThat(lock.tryLock()).isTrue();
  }

  private Runner runner(Place place) throws Exception {
    return switch (place) {
      case PLATFORM_THREADS -> on(task -> new Thread(task).start());
      case COMMON_POOL -> on(ForkJoinPool.commonPool());
      case OWN_FORK_JOIN_POOL -> on(stoppedLater(new ForkJoinPool(1)));
      case PARALLEL_STREAM ->
          tasks -> runAsync(() -> tasks.parallelStream().forEach(Runnable::run));
      case VIRTUAL_THREADS -> on(stoppedLater(Executors.newVirtualThreadPerTaskExecutor()));
      case TIMER_OF_FUTURES ->
          on(CompletableFuture.delayedExecutor(1, MILLISECONDS, Runnable::run));
      case FUTURE_CALLBACKS -> on(this::inCallback);
      case CALLBACKS_ON_ONE_THREAD -> {
        locker =
            builder().callbackExecutor(stoppedLater(Executors.newSingleThreadExecutor())).build();
        yield on(this::inCallback);
      }
      case WATCH_LISTENERS -> {
        long revision =
            store
                .facts()
                .put(Keys.desired("watched/" + place), DesiredState.replicas(1))
                .join()
                .modRevision();
        yield on(task ->
            store
                .watch(Selector.prefix("desired/watched/"))
                .from(revision)
                .start(batch -> task.run()));
      }
      case LEASE_LISTENERS -> {
        LeaseHandle lease = store.leases().acquireAnonymous(LeaseOptions.ttl(TTL)).join();
        yield on(task ->
            lease.addListener((handle, status) -> {
              if (status.state() == LeaseState.HELD) {
                task.run();
              }
            }));
      }
      case LEASE_TASKS -> {
        LeaseHandle lease = store.leases().acquireAnonymous(LeaseOptions.ttl(TTL)).join();
        yield on(task -> {
          CompletableFuture<?> unused = lease.run(Executors.callable(task));
        });
      }
    };
  }

  private static Runner on(Executor executor) {
    return tasks ->
        CompletableFuture.allOf(
            tasks.stream()
                .map(task -> runAsync(task, executor))
                .toArray(CompletableFuture<?>[]::new));
  }

  /** Asks again if the response came so early that the callback would run on this thread. */
  private void inCallback(Runnable task) {
    Thread caller = Thread.currentThread();
    AtomicBoolean returned = new AtomicBoolean();
    CompletableFuture<?> unused =
        locker
            .facts()
            .get(Keys.desired("any"))
            .thenRun(() -> {
              if (Thread.currentThread().equals(caller) && !returned.get()) {
                inCallback(task);
              } else {
                task.run();
              }
            });
    returned.set(true);
  }

  private ExecutorService stoppedLater(ExecutorService pool) {
    pools.add(pool);
    return pool;
  }

  private static StoreClientBuilder builder() {
    return StoreClient.builder()
        .endpoints(STORE.endpoints())
        .requestTimeout(Duration.ofSeconds(30));
  }

  private static String unique() {
    return "equivalence/" + UUID.randomUUID();
  }

  private static Runnable task(Step step) {
    return () -> {
      try {
        step.run();
      } catch (Exception e) {
        throw new AssertionError(e);
      }
    };
  }

  /** Each program appends what it observes to the results. */
  private final class Programs {
    private final List<Object> results = new CopyOnWriteArrayList<>();
    private final FactKey<DesiredState> counter = Keys.desired(unique());
    private final Runner runner;
    private final Lock lock;
    private final Lock inner;

    Programs(Runner runner, Supplier<Lock> locks) {
      this.runner = runner;
      this.lock = locks.get();
      this.inner = locks.get();
    }

    List<Object> results() throws Exception {
      run(TASKS, () -> locked(lock, this::increment));
      startTasksWhileHolding();
      run(1, this::reenter);
      run(1, this::interrupt);
      locked(lock, () -> run(1, this::findItHeld));
      return results;
    }

    private void run(int copies, Step step) throws Exception {
      runner.start(Collections.nCopies(copies, task(step))).get(30, SECONDS);
    }

    private void locked(Lock which, Step step) throws Exception {
      which.lock();
      try {
        step.run();
      } finally {
        which.unlock();
      }
    }

    private void increment() throws Exception {
      long old =
          Calls.await(store.facts().get(counter)).fact().map(it -> it.body().replicas()).orElse(0L);
      store.facts().put(counter, DesiredState.replicas(old + 1)).join();
      results.add("counted " + old + " with " + holds() + " holds");
    }

    /** Each of the holder's waits finds a task in the queue that needs the lock. */
    private void startTasksWhileHolding() throws Exception {
      List<CompletableFuture<?>> started = new CopyOnWriteArrayList<>();
      List<Step> waits =
          List.of(
              this::increment,
              () -> store.facts().get(counter).copy().get(30, SECONDS),
              () -> Calls.await(CompletableFuture.allOf(store.facts().get(counter))),
              () -> locked(inner, () -> {}));
      Step holder =
          () -> {
            for (Step wait : waits) {
              started.add(runner.start(List.of(task(() -> locked(lock, this::increment)))));
              wait.run();
            }
            results.add("the holder is done");
          };
      run(1, () -> locked(lock, holder));
      CompletableFuture.allOf(started.toArray(CompletableFuture<?>[]::new)).get(30, SECONDS);
    }

    private void reenter() throws Exception {
      lock.lockInterruptibly();
      observe(lock::tryLock);
      observe(() -> lock.tryLock(30, SECONDS));
      for (int i = 0; i < 4; i++) {
        observe(Executors.callable(lock::unlock));
      }
    }

    private void interrupt() throws Exception {
      Thread.currentThread().interrupt();
      observe(() -> lock.tryLock(30, SECONDS));
      Thread.currentThread().interrupt();
      locked(lock, () -> results.add(Thread.currentThread().isInterrupted()));
      observe(Thread::interrupted);
    }

    private void findItHeld() {
      observe(lock::tryLock);
      observe(() -> lock.tryLock(0, SECONDS));
      observe(Executors.callable(lock::unlock));
    }

    private void observe(Callable<?> call) {
      try {
        results.add(call.call() + " with " + holds() + " holds");
      } catch (Exception e) {
        results.add(e.getClass());
      }
    }

    private int holds() {
      return lock instanceof FencedLock fenced
          ? fenced.holdCount()
          : ((ReentrantLock) lock).getHoldCount();
    }
  }
}
