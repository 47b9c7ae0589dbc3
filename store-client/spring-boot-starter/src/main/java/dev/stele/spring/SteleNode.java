// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import dev.stele.server.boot.DataDirectory;
import dev.stele.server.boot.DataOwner;
import dev.stele.server.boot.SetAside;
import dev.stele.server.boot.StartException;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.lifecycle.Founding;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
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
 * after a fatal error, as a service manager would restart a server process. If its directory has
 * lost the data, it waits until the data is back. Thread-safe.
 *
 * <p>The wait prevents the node from forming a new, empty cluster. A new process cannot know that
 * there was data, unless {@code cluster.join} is set. With that setting the node does restart, and
 * the other nodes take it back. Stop the application before you put data back.
 *
 * <p>If a cluster was ever formed under the mount point of the data volume, the node restarts on
 * that cluster when the volume is unmounted.
 *
 * <p>An instance that {@code stele.embedded.nodes} does not list, or that the cluster has removed,
 * is {@linkplain #isClientOnly only a client}.
 */
public final class SteleNode implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(SteleNode.class);

  private static final long FIRST_PAUSE_MILLIS = 1_000;
  private static final long LONGEST_PAUSE_MILLIS = 30_000;

  /** After a node has run for this long, the backoff starts over. */
  private static final Duration STABLE = Duration.ofMinutes(1);

  private static final String NOT_A_MEMBER =
      "it is not a member of the cluster: its node was removed, or never added. To add it, start it"
          + " with an empty data directory and run `stele cluster add`";

  private final String id;
  private final boolean restart;
  private final StoreConfig config;
  private final List<Consumer<StoreServer>> observers = new ArrayList<>();
  private final CountDownLatch closed = new CountDownLatch(1);
  private final Runnable afterClose;
  private volatile @Nullable StoreServer server;
  private volatile @Nullable String restartFailure;
  private final AtomicInteger restarts = new AtomicInteger();

  /** Returns once the node listens. It does not wait for the other instances. */
  SteleNode(StoreConfig config, boolean restart) {
    this(config, config.node().id(), restart, () -> {});
  }

  /** Runs no node if {@code id} is not the one that is configured. */
  SteleNode(StoreConfig config, String id, boolean restart, Runnable afterClose) {
    this.config = config;
    this.id = id;
    this.restart = restart;
    this.afterClose = afterClose;
    if (isListed()) {
      start();
    }
    Thread keeper = new Thread(this::keepRunning, "stele-restart");
    // An application without a web server would exit while it runs no node.
    keeper.setDaemon(false);
    keeper.start();
    Thread reporter = new Thread(this::warnIfNeverAdmitted, "stele-membership");
    reporter.setDaemon(true);
    reporter.start();
  }

  private void start() {
    try {
      server = StoreServer.start(config);
    } catch (StartException e) {
      if (!hasRemovedData()) {
        throw NodeSettings.inSpringTerms(e);
      }
      server = null;
    }
  }

  private boolean hasRemovedData() {
    try {
      return DataOwner.of(config.node().dataDir()).equals(Optional.of(new DataOwner(id, true)));
    } catch (IOException | StartException unreadable) {
      return false; // The start's own failure is reported.
    }
  }

  /**
   * The current node. It is another object after each restart.
   *
   * @throws IllegalStateException if this instance started as {@linkplain #isClientOnly only a
   *     client}
   */
  public StoreServer server() {
    StoreServer current = server;
    if (current == null) {
      throw new IllegalStateException(
          "instance " + id + " is only a client, and runs no node: see isClientOnly()");
    }
    return current;
  }

  /**
   * Whether this instance is no member, because it is not listed or was removed. A removed one that
   * has returned without its data stops being only a client when it is added again.
   */
  public boolean isClientOnly() {
    return runsNoNode() || (!config.cluster().join() && server().isNonMember());
  }

  /** Empty unless this instance is listed, and only a client nevertheless. */
  Optional<String> whyOnlyAClient() {
    return isListed() && isClientOnly()
        ? Optional.of("this instance runs as a client, because " + NOT_A_MEMBER)
        : Optional.empty();
  }

  private boolean runsNoNode() {
    StoreServer current = server;
    return current == null || current.wasRemoved();
  }

  String id() {
    return id;
  }

  private boolean isListed() {
    return id.equals(config.node().id());
  }

  /** At an instance that is not listed, the configuration of the first node. */
  StoreConfig config() {
    return config;
  }

  /** How often the node has restarted after a fatal error. */
  public int restarts() {
    return restarts.get();
  }

  /** Why the node is not ready; empty if it is, or if this instance is only a client. */
  public Optional<String> whyNotReady() {
    String failure = restartFailure;
    if (isClientOnly()) {
      return Optional.empty();
    }
    return Optional.ofNullable(failure).or(server()::whyNotReady).map(NodeSettings::inSpringTerms);
  }

  /** Passes the current node to {@code observer}, and the new one after each restart. */
  synchronized void observe(Consumer<StoreServer> observer) {
    observers.add(observer);
    if (server != null) {
      observer.accept(server);
    }
  }

  private void keepRunning() {
    long pauseMillis = FIRST_PAUSE_MILLIS;
    while (true) {
      try {
        if (runsNoNode()) {
          warnIfListed();
          closed.await();
          return;
        }
        long sinceNanos = System.nanoTime();
        server().awaitStopped();
        if (runsNoNode()) {
          continue;
        }
        if (System.nanoTime() - sinceNanos > STABLE.toNanos()) {
          pauseMillis = FIRST_PAUSE_MILLIS;
        }
        if (!restart
            || server().fault().isEmpty()
            || closed.await(pauseMillis, TimeUnit.MILLISECONDS)) {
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

  /** A node without data learns from the leader that it is not a member, and keeps running. */
  private void warnIfNeverAdmitted() {
    try {
      while (!closed.await(FIRST_PAUSE_MILLIS, TimeUnit.MILLISECONDS)
          && !runsNoNode()
          && server().whyNotReady().isPresent()) {
        if (isClientOnly() && !runsNoNode()) {
          warnIfListed();
          return;
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void warnIfListed() {
    if (isListed()) {
      LOG.warn(
          "instance {} is only a client of Stele, because {}.{}",
          id,
          NOT_A_MEMBER,
          config.tls().cert().isEmpty()
              ? ""
              : " The cluster denies a removed node's certificate, so stele.tls.* must then name a client's");
    }
  }

  private synchronized void restart() {
    if (closed.getCount() == 0) {
      return;
    }
    try {
      requireData();
      start();
    } catch (IOException | RuntimeException | LinkageError e) {
      restartFailure = "the node cannot restart: " + e.getMessage();
      LOG.error("cannot restart the embedded Stele node, and will try again", e);
      return;
    }
    restartFailure = null;
    if (server == null) {
      return;
    }
    restarts.incrementAndGet();
    LOG.warn("restarted the embedded Stele node after a fatal error");
    observers.forEach(observer -> observer.accept(server));
  }

  private void requireData() throws IOException {
    boolean mayFound = !config.cluster().join() && !config.relay().isOn();
    Path data = config.node().dataDir();
    if (Founding.risksEmptyCluster(
        mayFound, DataDirectory.belonging(data), server().revision() > 0, isRejoining(data))) {
      throw new IllegalStateException(
          data
              + " has lost its data, and the node could form a new, empty cluster. Mount its volume,"
              + " or stop the application and copy the data back. If it is gone and the other nodes"
              + " have a quorum, restart the application with"
              + " stele.embedded.settings.cluster.join=true; otherwise restore a backup");
    }
  }

  private static boolean isRejoining(Path data) throws IOException {
    return Files.isDirectory(data)
        && (Files.exists(data.resolve(SetAside.UNFINISHED)) || !SetAside.list(data).isEmpty());
  }

  /** Transfers leadership, waits for requests in flight, and stops the node. */
  @Override
  public synchronized void close() {
    closed.countDown();
    try {
      if (server != null) {
        server.close();
      }
    } finally {
      afterClose.run();
    }
  }
}
