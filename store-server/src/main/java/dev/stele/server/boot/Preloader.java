// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import dev.stele.server.api.grpc.parse.BodyTypes;
import dev.stele.server.common.WorkerThread;
import dev.stele.server.consensus.entry.EntryCodec;
import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.net.NettySetup;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * Initializes Netty and Protobuf on a second thread while the storage opens, which uses neither.
 * Two threads that initialize the classes of one library could deadlock.
 */
final class Preloader implements AutoCloseable {
  private final CompletableFuture<Void> loaded;

  private Preloader(CompletableFuture<Void> loaded) {
    this.loaded = loaded;
  }

  static Preloader start() {
    return new Preloader(
        CompletableFuture.runAsync(
            Preloader::load, task -> WorkerThread.named("stele-preload").newThread(task).start()));
  }

  private static void load() {
    NettySetup.load();
    Object unusedDescriptors = BodyTypes.prototype("desired");
    Object unusedCodec = new EntryCodec.Prepared(new Compact(1));
  }

  /** Waits for the thread, and throws its error. */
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
