// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare.system;

import dev.stele.bench.compare.Names;
import dev.stele.bench.load.Driver;
import dev.stele.bench.load.OpenLoop;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * A newly started client program: it makes one call, and then runs a light load at a steady rate.
 * It prints a line per operation: its name, when it was due and how long it took, both in
 * microseconds. Time counts from the program's first line.
 */
public final class NewClient {
  /** The write rate of a control plane. */
  public static final int PUTS_PER_SECOND = 20;

  private static final int RENEWALS_PER_SECOND = 2;
  private static final long LEASE_MILLIS = 60_000;
  private static final long DRAIN_MILLIS = 2_000;
  private static final int VALUE_BYTES = 256;
  private static final int KEYS = 10;
  private static final String PREFIX = "first/";

  private final long began = System.nanoTime();
  private final StringBuilder done = new StringBuilder();

  private NewClient() {}

  /**
   * @param arguments the contender's name, the nodes' endpoints with commas, the number of the
   *     leader, and how many seconds it lasts
   */
  public static void main(String[] arguments) throws Exception {
    List<String> endpoints = List.of(arguments[1].split(",", -1));
    NewClient client = new NewClient();
    client.run(
        driver(arguments[0], endpoints, Integer.parseInt(arguments[2])),
        Integer.parseInt(arguments[3]));
    System.out.print(client.done);
    System.out.flush();
    // Some clients' threads keep running for a while.
    Runtime.getRuntime().halt(0);
  }

  private static Driver driver(String name, List<String> endpoints, int leader) {
    return switch (name) {
      case Names.STELE -> new SteleCluster.ClientDriver(Endpoints.plain(endpoints), 1, leader);
      case Names.ETCD -> new EtcdDriver(Endpoints.plain(endpoints), 1, leader);
      case Names.ZOOKEEPER ->
          new ZooKeeperDriver(endpoints.stream().map(NewClient::address).toList(), 1, leader);
      default -> throw new IllegalArgumentException("there is no client of " + name);
    };
  }

  private static InetSocketAddress address(String endpoint) {
    int colon = endpoint.lastIndexOf(':');
    return new InetSocketAddress(
        endpoint.substring(0, colon), Integer.parseInt(endpoint.substring(colon + 1)));
  }

  private void run(Driver driver, int seconds) throws Exception {
    driver.put(PREFIX + "call", value(began)).get(LEASE_MILLIS, TimeUnit.MILLISECONDS);
    add("call", began);
    AutoCloseable watch =
        driver.watch(PREFIX, value -> add("watch", ByteBuffer.wrap(value).getLong()));
    ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
    renew(driver, timer);
    ScheduledFuture<?> puts =
        new OpenLoop(
                PUTS_PER_SECOND,
                System::nanoTime,
                (number, due) ->
                    addAtEnd("put", due, driver.put(PREFIX + number % KEYS, value(due))))
            .start(timer);
    TimeUnit.SECONDS.sleep(seconds);
    puts.cancel(false);
    TimeUnit.MILLISECONDS.sleep(DRAIN_MILLIS);
    timer.shutdownNow();
    watch.close();
  }

  /** Renews a lease until {@code timer} ends. Does nothing if the system has no leases. */
  private void renew(Driver driver, ScheduledExecutorService timer)
      throws InterruptedException, TimeoutException {
    String lease;
    try {
      // An earlier client may still hold its lease.
      String name = PREFIX + "lease-" + ProcessHandle.current().pid();
      lease = driver.grant(name, LEASE_MILLIS).get(LEASE_MILLIS, TimeUnit.MILLISECONDS);
    } catch (ExecutionException unsupported) {
      return;
    }
    OpenLoop renewals =
        new OpenLoop(
            RENEWALS_PER_SECOND,
            System::nanoTime,
            (number, due) -> addAtEnd("renewal", due, driver.renew(List.of(lease))));
    var unused = renewals.start(timer);
  }

  /** A value with the time at which it was due. */
  private static byte[] value(long dueNanos) {
    return ByteBuffer.allocate(VALUE_BYTES).putLong(dueNanos).array();
  }

  private void addAtEnd(String what, long dueNanos, CompletableFuture<?> operation) {
    var unused =
        operation.whenComplete(
            (answer, failure) -> add(failure == null ? what : "error", dueNanos));
  }

  private synchronized void add(String what, long dueNanos) {
    long now = System.nanoTime();
    done.append(what)
        .append(' ')
        .append(TimeUnit.NANOSECONDS.toMicros(dueNanos - began))
        .append(' ')
        .append(TimeUnit.NANOSECONDS.toMicros(now - dueNanos))
        .append('\n');
  }
}
