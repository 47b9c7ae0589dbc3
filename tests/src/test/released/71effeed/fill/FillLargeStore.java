// SPDX-License-Identifier: Apache-2.0
package fill;

import dev.stele.client.Keys;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.snapshot.SnapshotSaver;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.testing.FreePorts;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;

/**
 * Leaves the data directory of a killed node in store format 12: a kind is large enough to be
 * indexed, and a delete too wide to be copied into history. The argument is that directory.
 */
final class FillLargeStore {
  private static final int FACTS = 40;
  private static final int BODY_BYTES = 256 << 10;

  private FillLargeStore() {}

  public static void main(String[] arguments) throws Exception {
    Path scratch = Files.createTempDirectory("large");
    Path backup = scratch.resolve("backup.snapshot");
    try (StoreServer server = FillStore.started(config(scratch.resolve("data")));
        StoreClient store = FillStore.connect(server)) {
      store.facts().put(Keys.kind("blob"), KindPolicy.bytes().withMaxBodyBytes(BODY_BYTES)).join();
      for (int i = 0; i < FACTS; i++) {
        byte[] body = new byte[BODY_BYTES];
        Arrays.fill(body, (byte) i);
        put(store, "wide/" + (10 + i), body);
      }
      put(store, "kept", new byte[] {1});
      SnapshotSaver.of(store).saveTo(backup);
    }
    // Only values that are over 100,000 revisions old are retained. A restore skips that many.
    restore(backup, arguments[0]);
    StoreConfig config = config(Path.of(arguments[0]));
    try (StoreServer server = FillStore.started(config);
        StoreClient store = FillStore.connect(server)) {
      // The node indexes the kind in the background, and no API reports it.
      Thread.sleep(10_000);
      store.facts().deleteAll(Selector.prefix("blob/wide/")).join();
      put(store, "wide/49", new byte[] {2});
    }
    StoreClient store = FillStore.connect(FillStore.started(config));
    put(store, "wide/48", new byte[] {3});
    // As kill -9 does.
    Runtime.getRuntime().halt(0);
  }

  private static StoreConfig config(Path data) {
    return StoreConfig.builder()
        .dataDir(data)
        .ports(FreePorts.findRow(3))
        .set("raft.segment-size", "1MiB")
        .set("storage.flush-interval", "1h")
        .build();
  }

  private static void restore(Path backup, String data) throws Exception {
    String[] command = {
      "./stele", "snapshot", "restore", backup.toString(), "--epoch=1", "--data=" + data
    };
    if (new ProcessBuilder(command).inheritIO().start().waitFor() != 0) {
      throw new IllegalStateException("the restore failed");
    }
  }

  private static void put(StoreClient store, String name, byte[] body) {
    store.facts().put(Keys.bytes("blob/" + name), body).join();
  }
}
