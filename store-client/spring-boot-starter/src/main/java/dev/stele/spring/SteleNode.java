// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import dev.stele.server.boot.DataDirectory;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.ConfigBuilder;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.common.Marker;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The application's embedded node. It starts before the client and stops after it, and restarts
 * after a fatal error, as a service manager would restart a server process. A restart on a data
 * directory that has lost its data never forms a new cluster. Thread-safe.
 */
public final class SteleNode implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(SteleNode.class);

  private static final long FIRST_PAUSE_MILLIS = 1_000;
  private static final long LONGEST_PAUSE_MILLIS = 30_000;

  /** After a node has run for this long, the backoff starts over. */
  private static final Duration STABLE = Duration.ofMinutes(1);

  private final Map<String, String> settings;
  private final StoreConfig config;
  private final List<Consumer<StoreServer>> observers = new ArrayList<>();
  private final CountDownLatch closed = new CountDownLatch(1);
  private volatile StoreServer server;
  private volatile @Nullable String restartFailure;
  private final AtomicInteger restarts = new AtomicInteger();

  /** False for a founder that still waits for the others, and may do so again after a restart. */
  private boolean hadCluster;

  /** Returns once the node listens. It does not wait for the other instances. */
  SteleNode(Map<String, String> settings, boolean restart) {
    this.settings = settings;
    config = builder().build();
    server = StoreServer.start(config);
    if (restart) {
      Thread keeper = new Thread(this::keepRunning, "stele-restart");
      // An application without a web server would exit while its node is down.
      keeper.setDaemon(false);
      keeper.start();
    }
  }

  /** The current node. It is another object after each restart. */
  public StoreServer server() {
    return server;
  }

  /** How often the node has restarted after a fatal error. */
  public int restarts() {
    return restarts.get();
  }

  /** Why the node is not ready; empty if it is. */
  public Optional<String> whyNotReady() {
    String failure = restartFailure;
    return failure != null ? Optional.of(failure) : server.whyNotReady();
  }

  /** Passes the current node to {@code observer}, and the new one after each restart. */
  synchronized void observe(Consumer<StoreServer> observer) {
    observers.add(observer);
    observer.accept(server);
  }

  private void keepRunning() {
    long pauseMillis = FIRST_PAUSE_MILLIS;
    while (true) {
      try {
        long sinceNanos = System.nanoTime();
        server.awaitStopped();
        if (System.nanoTime() - sinceNanos > STABLE.toNanos()) {
          pauseMillis = FIRST_PAUSE_MILLIS;
        }
        if (server.fault().isEmpty() || closed.await(pauseMillis, TimeUnit.MILLISECONDS)) {
          return;
        }
        pauseMillis = Math.min(LONGEST_PAUSE_MILLIS, 2 * pauseMillis);
        restart();
      } catch (InterruptedException e) {
        return;
      } catch (OutOfMemoryError e) {
        // The application has filled the heap. Try again.
        LockSupport.parkNanos(FIRST_PAUSE_MILLIS * 1_000_000);
      }
    }
  }

  private synchronized void restart() {
    if (closed.getCount() == 0) {
      return;
    }
    try {
      server = StoreServer.start(hasLostData() ? joining() : config);
    } catch (IOException | RuntimeException | LinkageError e) {
      restartFailure = "the node cannot restart: " + e.getMessage();
      LOG.error("cannot restart the embedded Stele node, and will try again", e);
      return;
    }
    restartFailure = null;
    restarts.incrementAndGet();
    LOG.warn("restarted the embedded Stele node after a fatal error");
    observers.forEach(observer -> observer.accept(server));
  }

  private boolean hasLostData() throws IOException {
    Path directory = config.node().dataDir();
    // Every start writes the marker.
    boolean isEmpty = !Marker.NODE.exists(directory);
    hadCluster |= isEmpty || server.revision() > 0;
    return hadCluster && (isEmpty || DataDirectory.awaitsCluster(directory));
  }

  /** A configuration with which only an existing cluster can take the node in. */
  private StoreConfig joining() {
    if (config.cluster().join() || config.relay().isOn()) {
      return config;
    }
    if (config.cluster().nodes().size() == 1) {
      throw new IllegalStateException(
          config.node().dataDir()
              + " has lost its data, and the node would form a new, empty cluster. Put the data"
              + " back, or stop the application and restore a backup. If the cluster has other"
              + " members, restart the application with stele.embedded.settings.cluster.join=true");
    }
    LOG.warn(
        "{} has lost its data, so the embedded Stele node restarts with cluster.join=true. It waits"
            + " until the data is back or its cluster takes it in",
        config.node().dataDir());
    return builder().set("cluster.join", "true").build();
  }

  private ConfigBuilder builder() {
    ConfigBuilder builder = StoreConfig.builder().ports(7400);
    settings.forEach(builder::set);
    return builder;
  }

  /** Transfers leadership, waits for requests in flight, and stops the node. */
  @Override
  public synchronized void close() {
    closed.countDown();
    server.close();
  }
}
