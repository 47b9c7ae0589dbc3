// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.load.Driver;
import dev.stele.bench.load.Failure;
import dev.stele.bench.load.LoadRunner;
import dev.stele.bench.load.LoopOperation;
import dev.stele.bench.load.Workload;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The operations of the rows: on 10,000 keys, with values of 256 bytes that do not compress. */
public final class Operations {
  /** The prefix of the keys that are written and read. */
  public static final String PREFIX = "keys/";

  public static final int KEYS = 10_000;
  public static final int VALUE_BYTES = 256;

  static final int LARGE_VALUE_BYTES = 10_000;

  /** In the mixed load, one in this many operations is a write. */
  private static final int WRITE_EACH = 5;

  private static final long LEASE_TTL_MILLIS = 60_000;
  private static final Duration CALL_TIMEOUT = Duration.ofSeconds(60);
  private static final Duration FILL_TIMEOUT = Duration.ofMinutes(4);
  private static final List<String> NAMES =
      IntStream.range(0, KEYS).mapToObj(i -> Driver.key(PREFIX, i)).toList();
  private static final AtomicLong LEASES_GRANTED = new AtomicLong();

  private Operations() {}

  /** The clients of a row that makes single calls. They divide the keys among themselves. */
  public static Workload of(Row row, Driver driver) {
    return Workload.of(
        IntStream.range(0, row.clients).mapToObj(number -> client(row, driver, number)).toList());
  }

  private static LoopOperation client(Row row, Driver driver, int number) {
    byte[] value = value(number);
    AtomicLong calls = new AtomicLong();
    return due -> {
      long call = calls.getAndIncrement();
      int index = number + (int) (call % (KEYS / row.clients)) * row.clients;
      String key = NAMES.get(index);
      return switch (row.kind) {
        case GET -> driver.get(key, true);
        case LOCAL_GET -> driver.get(key, false);
        case MIX -> (call + 1) % WRITE_EACH == 0 ? driver.put(key, value) : driver.get(key, true);
        case TRANSACTION ->
            driver.transact(
                key, NAMES.get((index + 1) % KEYS), NAMES.get((index + 2) % KEYS), value);
        default -> driver.put(key, value);
      };
    };
  }

  static byte[] value(int seed) {
    byte[] value = new byte[VALUE_BYTES];
    new Random(seed).nextBytes(value);
    return value;
  }

  /**
   * Writes the keys with the numbers from {@code from} to before {@code to}, and retries failures.
   *
   * @throws IOException when they are not all written in time
   */
  public static void fill(LoadRunner runner, Driver driver, String prefix, int from, int to)
      throws IOException, InterruptedException {
    byte[] value = value(0);
    fill(
        runner,
        from,
        to,
        LoadRunner.SWEEP_CLIENTS,
        number -> driver.put(Driver.key(prefix, number), value));
  }

  /** Adds values that all differ and do not compress. */
  static void fillLarge(LoadRunner runner, Driver driver, int megabytes)
      throws IOException, InterruptedException {
    fill(
        runner,
        0,
        megabytes * (1_000_000 / LARGE_VALUE_BYTES),
        Row.LARGE_MEMORY.clients,
        number -> {
          byte[] value = new byte[LARGE_VALUE_BYTES];
          new SplittableRandom(number).nextBytes(value);
          return driver.put(Driver.key("large/", number), value);
        });
  }

  private static void fill(
      LoadRunner runner, int from, int to, int clients, IntFunction<CompletableFuture<?>> put)
      throws IOException, InterruptedException {
    int written = runner.forEach(from, to, clients, put, FILL_TIMEOUT);
    if (written < to - from) {
      throw new IOException("only " + written + " of " + (to - from) + " keys could be written");
    }
  }

  /** Grants leases with new names. */
  static List<String> grant(Driver driver, int count) throws IOException, InterruptedException {
    List<CompletableFuture<String>> grants =
        Stream.generate(
                () -> driver.grant("compare-" + LEASES_GRANTED.getAndIncrement(), LEASE_TTL_MILLIS))
            .limit(count)
            .toList();
    List<String> leases = new ArrayList<>();
    for (CompletableFuture<String> grant : grants) {
      leases.add(await(grant, "grant the leases"));
    }
    return leases;
  }

  /**
   * Waits for a call.
   *
   * @param action what it does, for the error message
   */
  static <T> T await(CompletableFuture<T> call, String action)
      throws IOException, InterruptedException {
    try {
      return call.get(CALL_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    } catch (TimeoutException | ExecutionException failure) {
      throw new IOException("cannot " + action + ": " + Failure.of(failure).reason(), failure);
    }
  }
}
