// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import dev.stele.server.api.ApiServer;
import dev.stele.server.api.grpc.parse.BodyTypes;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.common.WorkerThread;
import dev.stele.server.consensus.ratis.RatisSetup;
import dev.stele.server.net.NettySetup;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Initializes libraries while RocksDB opens, which uses none of them. Each has its own thread: two
 * threads that initialize the classes of one library could deadlock.
 */
final class Preloader implements AutoCloseable {
  private static final AtomicBoolean IS_FIRST = new AtomicBoolean(true);

  private final CompletableFuture<Void> loaded;

  private Preloader(CompletableFuture<Void> loaded) {
    this.loaded = loaded;
  }

  static Preloader start(StoreConfig config) {
    if (!IS_FIRST.getAndSet(false)) {
      return new Preloader(CompletableFuture.completedFuture(null));
    }
    NettySetup.configure(config.node().dataDir());
    Executor threads = task -> WorkerThread.named("stele-preload").newThread(task).start();
    List<Runnable> tasks =
        new ArrayList<>(
            List.of(NettySetup::load, Preloader::loadProtobuf, Preloader::loadMicrometer));
    if (!config.relay().isOn()) {
      tasks.add(RatisSetup::load);
      // Ratis registers each server there.
      tasks.add(ManagementFactory::getPlatformMBeanServer);
    }
    CompletableFuture<?>[] running = new CompletableFuture<?>[tasks.size()];
    for (int i = 0; i < running.length; i++) {
      running[i] = CompletableFuture.runAsync(tasks.get(i), threads);
    }
    return new Preloader(CompletableFuture.allOf(running));
  }

  /** Loads what the first write of any client needs. */
  private static void loadProtobuf() {
    Object unusedBodies = BodyTypes.prototype("desired");
    ApiServer.preload();
  }

  private static void loadMicrometer() {
    NodeMetrics.open("", false).close();
  }

  /** Waits for the threads, and throws any error of theirs. */
  @Override
  public void close() {
    try {
      loaded.join();
    } catch (CompletionException e) {
      if (e.getCause() instanceof Error error) {
        throw error;
      }
      throw e;
    }
  }
}
