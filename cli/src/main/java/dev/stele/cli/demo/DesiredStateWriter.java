// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.demo;

import dev.stele.client.Calls;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.error.SteleException;
import dev.stele.client.kind.DesiredState;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/** Continuously changes the desired number of replicas of each service. */
final class DesiredStateWriter implements AutoCloseable {
  /** How many services there are. */
  static final int SERVICES = 20;

  private static final long PAUSE_MILLIS = 20;
  private static final int MOST_REPLICAS = 9;

  private final StoreClient store;
  private final Map<String, Long> last = new ConcurrentHashMap<>();
  private final Thread writer = new Thread(this::write, "demo-wishes");
  private volatile boolean enough;
  private volatile long written;
  private volatile long longestGapNanos;
  private volatile Optional<String> failure = Optional.empty();

  DesiredStateWriter(StoreClient store) {
    this.store = store;
    writer.setDaemon(true);
  }

  void start() {
    writer.start();
  }

  private void write() {
    long before = System.nanoTime();
    long made = 0;
    try {
      while (!enough) {
        String service = DemoController.SERVICES + "web-" + made % SERVICES;
        DesiredState desired = DesiredState.replicas(1 + made / SERVICES % MOST_REPLICAS);
        last.put(
            service, Calls.await(store.facts().put(Keys.desired(service), desired)).modRevision());
        long now = System.nanoTime();
        longestGapNanos = Math.max(longestGapNanos, now - before);
        before = now;
        written = ++made;
        TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (SteleException e) {
      failure = Optional.of(String.valueOf(e.getMessage()));
    }
  }

  /** How many writes were acknowledged. */
  long written() {
    return written;
  }

  /** The revision of each service's latest desired state. */
  Map<String, Long> last() {
    return Map.copyOf(last);
  }

  /** The longest time between two acknowledged writes. */
  Duration longestGap() {
    return Duration.ofNanos(longestGapNanos);
  }

  /** Counts {@link #longestGap} from now on. */
  void forgetLongestGap() {
    longestGapNanos = 0;
  }

  /** Why a write failed, if one did. */
  Optional<String> failure() {
    return failure;
  }

  /** Stops writing. Returns when the last write has completed. */
  @Override
  public void close() throws InterruptedException {
    enough = true;
    writer.join();
  }
}
