// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.load.ClosedLoop;
import dev.stele.bench.load.Driver;
import dev.stele.bench.load.LoopOperation;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.LongSupplier;

/** The operations of the rows: on 10,000 keys, with values of 256 bytes that don't compress. */
public final class Operations {
  /** Keys that are written and read. */
  static final int KEYS = 10_000;

  /** The prefix of these keys. */
  static final String PREFIX = "keys/";

  /** Bytes of a value. */
  static final int VALUE_BYTES = 256;

  /** Keys that are watched. */
  static final int WATCHED_KEYS = 1_000;

  /** The prefix that is watched. */
  static final String WATCHED = "watched/";

  /** In the mixed load, one in this many operations is a write. */
  private static final int WRITE_EACH = 5;

  private static final String[] NAMES = names(PREFIX, KEYS);
  private static final String[] WATCHED_NAMES = names(WATCHED, WATCHED_KEYS);

  private Operations() {}

  private static String[] names(String prefix, int count) {
    String[] names = new String[count];
    for (int i = 0; i < count; i++) {
      names[i] = prefix + String.format(Locale.ROOT, "%06d", i);
    }
    return names;
  }

  /** One operation for each client; the clients divide the keys among themselves. */
  static List<LoopOperation> of(Row row, Driver driver) {
    List<LoopOperation> clients = new ArrayList<>();
    for (int client = 0; client < row.clients(); client++) {
      clients.add(client(row, driver, client));
    }
    return clients;
  }

  private static LoopOperation client(Row row, Driver driver, int number) {
    byte[] value = value(number);
    KeyTurns turns = new KeyTurns(number, row.clients());
    return switch (row.kind()) {
      case PUT, FAILOVER -> () -> driver.put(NAMES[turns.next()], value);
      case GET -> () -> driver.get(NAMES[turns.next()], true);
      case LOCAL_GET -> () -> driver.get(NAMES[turns.next()], false);
      case MIX -> () -> mix(driver, turns, value);
      case TRANSACTION -> () -> transact(driver, turns.next(), value);
      default -> throw new IllegalArgumentException(row + " is no closed loop of calls");
    };
  }

  private static CompletableFuture<?> mix(Driver driver, KeyTurns turns, byte[] value) {
    String key = NAMES[turns.next()];
    return turns.count % WRITE_EACH == 0 ? driver.put(key, value) : driver.get(key, true);
  }

  private static CompletableFuture<?> transact(Driver driver, int index, byte[] value) {
    return driver.transact(
        NAMES[index], NAMES[(index + 1) % KEYS], NAMES[(index + 2) % KEYS], value);
  }

  /** Clients that write watched keys as fast as possible. */
  static List<LoopOperation> watched(Driver driver, int clients, LongSupplier nanoTime) {
    List<LoopOperation> operations = new ArrayList<>();
    for (int number = 0; number < clients; number++) {
      byte[] value = value(number);
      KeyTurns turns = new KeyTurns(number, clients);
      operations.add(
          () -> {
            String key = watchedKey(turns.next());
            return driver.put(key, stamped(value.clone(), nanoTime.getAsLong()));
          });
    }
    return operations;
  }

  static String watchedKey(long number) {
    return WATCHED_NAMES[(int) (number % WATCHED_KEYS)];
  }

  /** Stamps the value with the time at which its write was due. */
  static byte[] stamped(byte[] value, long dueNanos) {
    ByteBuffer.wrap(value).putLong(dueNanos);
    return value;
  }

  static byte[] value(int seed) {
    byte[] value = new byte[VALUE_BYTES];
    new Random(seed).nextBytes(value);
    return value;
  }

  /** Chooses a client's next key among its own. */
  private static final class KeyTurns {
    private final int first;
    private final int step;
    private int index;
    private long count;

    KeyTurns(int first, int step) {
      this.first = first;
      this.step = step;
      this.index = first - step;
    }

    int next() {
      count++;
      index += step;
      if (index >= KEYS) {
        index = first;
      }
      return index;
    }
  }

  /** How long {@link #fill} may take. */
  static final Duration FILL_BOUND = Duration.ofMinutes(4);

  /**
   * Writes keys made of a prefix and six digits; failed writes are retried.
   *
   * @param from the number of the first key
   * @param to the number after the last one
   * @throws IOException when they are not all written in time
   */
  public static void fill(
      Driver driver,
      String prefix,
      int from,
      int to,
      ScheduledExecutorService timer,
      LongSupplier nanoTime)
      throws IOException, InterruptedException {
    byte[] value = value(0);
    int written =
        ClosedLoop.forEach(
            from,
            to,
            number -> driver.put(prefix + String.format(Locale.ROOT, "%06d", number), value),
            FILL_BOUND,
            timer,
            nanoTime);
    if (written < to - from) {
      throw new IOException("only " + written + " of " + (to - from) + " keys could be written");
    }
  }
}
