// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Loads and verifies a recorded list of classes ahead of the threads that will use them. It runs no
 * initializer, so a stale list costs only time. Internal to the client and the server.
 */
public final class ClassPreloader implements AutoCloseable {
  /** The launcher sets it to false, because it has a class archive. */
  private static final String ENABLED = "stele.preload";

  private static final int THREADS = 3;

  /** Each searches the whole class path. So many mean that the application has renamed classes. */
  private static final int MAX_MISSES = 200;

  /** Bounded, because the caller may hold the lock of a class loader. */
  private static final long JOIN_MILLIS = 1_000;

  private static final Set<String> STARTED = ConcurrentHashMap.newKeySet();

  private final List<Thread> threads = new ArrayList<>();
  private final AtomicInteger next = new AtomicInteger();
  private final AtomicInteger misses = new AtomicInteger();
  private volatile boolean closed;

  private ClassPreloader() {}

  /**
   * Starts on the resource {@code preload.txt} beside {@code owner}, once per JVM.
   *
   * @param grpcPackage the name that {@code io.grpc} has in the owner's jar, which may be shaded
   */
  public static ClassPreloader start(Class<?> owner, String grpcPackage) {
    ClassPreloader preloader = new ClassPreloader();
    if (!"false".equals(System.getProperty(ENABLED))
        && owner.getClassLoader() != null
        && STARTED.add(owner.getName())) {
      String[] names = read(owner);
      String prefix = grpcPackage.replace("io.grpc", "");
      for (int i = 0; i < THREADS; i++) {
        Thread thread =
            new Thread(
                () -> preloader.load(names, prefix, owner.getClassLoader()), "stele-preload");
        thread.setDaemon(true);
        thread.start();
        preloader.threads.add(thread);
      }
    }
    return preloader;
  }

  private static String[] read(Class<?> owner) {
    String path = owner.getPackageName().replace('.', '/') + "/preload.txt";
    try (InputStream list = owner.getClassLoader().getResourceAsStream(path)) {
      return list == null
          ? new String[0]
          : new String(list.readAllBytes(), StandardCharsets.ISO_8859_1).split("\n", 0);
    } catch (IOException e) {
      return new String[0];
    }
  }

  private void load(String[] names, String prefix, ClassLoader loader) {
    while (!closed && misses.get() < MAX_MISSES) {
      int index = next.getAndIncrement();
      if (index >= names.length) {
        return;
      }
      String name = prefix.isEmpty() ? names[index] : shaded(names[index], prefix);
      try {
        // Reflection makes the JVM link the class.
        Object unused = Class.forName(name, false, loader).getConstructors();
      } catch (ClassNotFoundException | LinkageError | RuntimeException e) {
        // A thread that needs the class gets the same error, and reports it.
        misses.incrementAndGet();
      }
    }
  }

  private static String shaded(String name, String prefix) {
    boolean keepsName =
        (name.startsWith("dev.stele.") && !name.startsWith("dev.stele.proto."))
            || name.startsWith("org.apache.ratis.thirdparty.")
            || name.startsWith("org.rocksdb.");
    return keepsName ? name : prefix + name;
  }

  /** Skips the rest of the list, and waits for the threads. */
  @Override
  public void close() {
    closed = true;
    try {
      for (Thread thread : threads) {
        thread.join(JOIN_MILLIS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
