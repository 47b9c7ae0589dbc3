// SPDX-License-Identifier: Apache-2.0
package dev.stele.testing;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.testing.FreePorts;
import java.lang.ref.WeakReference;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An application server can deploy and unload an application with a node, again and again. */
@Tag("long")
final class UnloadingIT {
  @Test
  void noThreadAndNoClassLoaderOutlivesTheNode(@TempDir Path data) throws Exception {
    for (int deployment = 0; deployment < 2; deployment++) {
      Set<Thread> before = new HashSet<>(Thread.getAllStackTraces().keySet());
      WeakReference<ClassLoader> loader = deploy(data);
      assertThat(Thread.getAllStackTraces().keySet())
          // The JDK's own, after RocksDB has run a command to detect musl.
          .filteredOn(thread -> !thread.getName().startsWith("process reaper"))
          .isSubsetOf(before);
      long deadlineNanos = System.nanoTime() + TimeUnit.MINUTES.toNanos(2);
      while (!loader.refersTo(null) && System.nanoTime() - deadlineNanos < 0) {
        clearSoftReferences();
      }
      assertThat(loader.get()).isNull();
    }
  }

  /** The JVM does so before it gives up on an allocation. */
  private static void clearSoftReferences() {
    try {
      assertThat(
              new long[(int) Math.min(Integer.MAX_VALUE - 8, Runtime.getRuntime().maxMemory() / 8)])
          .isNotEmpty();
    } catch (OutOfMemoryError expected) {
      System.gc();
    }
  }

  private static WeakReference<ClassLoader> deploy(Path data) throws Exception {
    List<URL> jars = new ArrayList<>();
    for (String type :
        List.of(
            Application.class.getName(),
            StoreServer.class.getName(),
            "dev.stele.snapshot.SnapshotReader",
            "dev.stele.tls.TlsFiles",
            "com.github.luben.zstd.Zstd",
            "org.rocksdb.RocksDB",
            "org.slf4j.Logger",
            "org.apache.ratis.thirdparty.io.netty.channel.Channel")) {
      jars.add(IsolationIT.jarOf(type).toUri().toURL());
    }
    try (URLClassLoader loader =
        new URLClassLoader(jars.toArray(URL[]::new), ClassLoader.getPlatformClassLoader())) {
      Object ready =
          loader
              .loadClass(Application.class.getName())
              .getMethod("run", Path.class, int.class)
              .invoke(null, data, FreePorts.findRow(3));
      assertThat(ready).isEqualTo(true);
      return new WeakReference<>(loader);
    }
  }

  /** Runs in the application's class loader. */
  public static final class Application {
    private Application() {}

    public static boolean run(Path data, int port) throws InterruptedException {
      StoreConfig config =
          StoreConfig.builder()
              .dataDir(data)
              .ports(port)
              .set("raft.min-free-space", "0B")
              .set("storage.reserve", "0B")
              .build();
      try (StoreServer node = StoreServer.start(config)) {
        return node.awaitReady(Duration.ofSeconds(60));
      }
    }
  }
}
