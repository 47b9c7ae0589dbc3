// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.application;

import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;

/** The measurements. It prints a line {@code ROW=VALUE} for each, and uses only the JDK. */
public abstract class Application {
  public static final int CONTENDERS = 8;

  /** One connected client. */
  interface Session {
    void put() throws Exception;

    /** Waits for the lock that all sessions share. */
    AutoCloseable lock() throws Exception;
  }

  private final AtomicBoolean isLocked = new AtomicBoolean();

  abstract Session connect(String endpoints);

  /** Starts one node in this JVM, on loopback. */
  abstract void embed(Path data, int port) throws Exception;

  /**
   * Measures, and ends the process.
   *
   * @param arguments {@code embed DIRECTORY PORT}, or {@code lock ENDPOINTS WARMUP DURATION}
   */
  final void run(String[] arguments) {
    int code = 1;
    try {
      if (arguments[0].equals("embed")) {
        measureStart(Path.of(arguments[1]), Integer.parseInt(arguments[2]));
      } else {
        measureLocks(arguments[1], Duration.parse(arguments[2]), Duration.parse(arguments[3]));
      }
      code = 0;
    } catch (Exception | LinkageError failure) {
      System.err.println(failure);
    } finally {
      Runtime.getRuntime().halt(code);
    }
  }

  private void measureStart(Path data, int port) throws Exception {
    embed(data, port);
    connect("127.0.0.1:" + port).put();
    long now = System.currentTimeMillis();
    Duration cpu = ProcessHandle.current().info().totalCpuDuration().orElseThrow();
    print("embedded-cpu", cpu.toMillis());
    print("embedded-start", now - ManagementFactory.getRuntimeMXBean().getStartTime());
    Path status = Path.of("/proc/self/status");
    for (String line : Files.exists(status) ? Files.readAllLines(status) : List.<String>of()) {
      if (line.startsWith("VmRSS")) {
        print("embedded-memory", Long.parseLong(line.replaceAll("[^0-9]", "")) * 1_024 / 1e6);
      }
    }
  }

  private void measureLocks(String endpoints, Duration warmup, Duration duration) throws Exception {
    Session alone = connect(endpoints);
    List<Long> unusedCold = lockFor(alone, warmup);
    List<Long> nanos = lockFor(alone, duration);
    Collections.sort(nanos);
    print("lock-1", nanos.get(nanos.size() / 2) / 1e6);

    List<Callable<Integer>> contenders = new ArrayList<>();
    for (int i = 0; i < CONTENDERS; i++) {
      Session own = connect(endpoints);
      contenders.add(() -> lockFor(own, duration).size());
    }
    double unusedColdMillis = handOverMillis(contenders);
    print("lock-8", handOverMillis(contenders));
  }

  private static double handOverMillis(List<Callable<Integer>> contenders) throws Exception {
    ExecutorService threads = Executors.newCachedThreadPool();
    long began = System.nanoTime();
    int locks = 0;
    for (Future<Integer> each : threads.invokeAll(contenders)) {
      locks += each.get();
    }
    threads.shutdown();
    return (System.nanoTime() - began) / 1e6 / locks;
  }

  /** Locks and unlocks at least once, and returns the nanoseconds that each pair took. */
  private List<Long> lockFor(Session session, Duration duration) throws Exception {
    List<Long> nanos = new ArrayList<>();
    long end = System.nanoTime() + duration.toNanos();
    do {
      long began = System.nanoTime();
      try (AutoCloseable held = session.lock()) {
        if (isLocked.getAndSet(true)) {
          throw new IllegalStateException("two clients hold the lock");
        }
        isLocked.set(false);
      }
      nanos.add(System.nanoTime() - began);
    } while (System.nanoTime() - end < 0);
    return nanos;
  }

  private static void print(String row, Number value) {
    System.out.println(row + "=" + value);
  }
}
