// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import dev.stele.bench.load.Driver;
import dev.stele.bench.load.LoadRunner;
import dev.stele.bench.load.LoopOperation;
import dev.stele.bench.load.Workload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A newly started client program: it makes one call, and then runs a light load at a steady rate.
 * It prints a line per operation, with its name and its latency in nanoseconds.
 */
public final class NewClient {
  /** The write rate of a control plane. */
  private static final int PUTS_PER_SECOND = 20;

  private static final int PUTS_PER_RENEWAL = 10;
  private static final long LEASE_MILLIS = 60_000;
  private static final Duration DRAIN = Duration.ofSeconds(2);
  private static final int VALUE_BYTES = 256;
  private static final int KEYS = 10;
  private static final String PREFIX = "first/";

  private final StringBuilder lines = new StringBuilder();
  private final AtomicLong puts = new AtomicLong();
  private final AtomicLong events = new AtomicLong();

  private NewClient() {}

  /** The command that runs this program against a cluster without TLS. */
  public static List<String> command(Cluster cluster, Client client, Duration duration)
      throws IOException {
    return List.of(
        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
        "-Xmx256m",
        "-cp",
        System.getProperty("java.class.path"),
        NewClient.class.getName(),
        client.name(),
        String.join(",", cluster.endpoints(client).addresses()),
        Integer.toString(cluster.leader()),
        duration.toString());
  }

  public static void main(String[] arguments) {
    int code = 1;
    try {
      long began = System.nanoTime();
      Endpoints endpoints = new Endpoints(List.of(arguments[1].split(",", -1)), Optional.empty());
      int leader = Integer.parseInt(arguments[2]);
      Driver driver =
          Client.valueOf(arguments[0]).connect(endpoints, 1, leader, false, () -> leader);
      System.out.print(new NewClient().run(driver, began, Duration.parse(arguments[3])));
      System.out.flush();
      code = 0;
    } catch (Exception failure) {
      System.err.println("stele: the new client failed: " + failure);
    } finally {
      // The clients' threads would keep this process running.
      Runtime.getRuntime().halt(code);
    }
  }

  private String run(Driver driver, long began, Duration duration) throws Exception {
    driver.put(PREFIX + "call", value(began)).get(LEASE_MILLIS, TimeUnit.MILLISECONDS);
    add("call", began);
    // An earlier client may still hold its lease.
    String name = PREFIX + "lease-" + ProcessHandle.current().pid();
    List<String> lease =
        List.of(driver.grant(name, LEASE_MILLIS).get(LEASE_MILLIS, TimeUnit.MILLISECONDS));
    LoopOperation write =
        due -> {
          long number = puts.getAndIncrement();
          CompletableFuture<?> put =
              timed("put", due, driver.put(PREFIX + number % KEYS, value(due)));
          return number % PUTS_PER_RENEWAL == 0
              ? CompletableFuture.allOf(put, timed("renewal", due, driver.renew(lease)))
              : put;
        };
    try (AutoCloseable watch = driver.watch(PREFIX, this::changed);
        LoadRunner runner = new LoadRunner()) {
      runner.run(Workload.steady(PUTS_PER_SECOND, write), null, runner.lasting(duration));
      if (!runner.await(() -> events.get() >= puts.get(), DRAIN)) {
        add("error", began);
      }
    }
    synchronized (this) {
      return lines.toString();
    }
  }

  /** A value with the time at which it was due. */
  private static byte[] value(long dueNanos) {
    return ByteBuffer.allocate(VALUE_BYTES).putLong(dueNanos).array();
  }

  private void changed(byte[] value) {
    add("watch", ByteBuffer.wrap(value).getLong());
    events.incrementAndGet();
  }

  private CompletableFuture<?> timed(String what, long dueNanos, CompletableFuture<?> operation) {
    return operation.whenComplete(
        (answer, failure) -> add(failure == null ? what : "error", dueNanos));
  }

  private synchronized void add(String what, long dueNanos) {
    lines.append(what).append(' ').append(System.nanoTime() - dueNanos).append('\n');
  }
}
