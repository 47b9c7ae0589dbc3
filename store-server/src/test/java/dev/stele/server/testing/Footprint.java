// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.management.BufferPoolMXBean;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The resources of this JVM at one moment. Linux only.
 *
 * @param threads live Java threads, without those that libraries create once for a JVM
 * @param rocksThreads RocksDB's own threads, which Java does not see
 * @param files the targets of open file descriptors, and the number of each; all sockets are one
 *     target
 * @param heapBytes used after a garbage collection
 * @param directBytes of NIO and of both copies of Netty
 * @param nativeBytes resident memory outside the Java heap: RocksDB's, Netty's, the JVM's own
 */
record Footprint(
    Set<Thread> threads,
    long rocksThreads,
    Map<String, Long> files,
    long heapBytes,
    long directBytes,
    long nativeBytes) {
  private static final Path PROC = Path.of("/proc/self");
  private static final Pattern MAPPING = Pattern.compile("([0-9a-f]+)-[0-9a-f]+ ");
  private static final long COMPRESSED_POINTERS_END = 64L << 30;

  /** Threads that exist once in a JVM, or once for each processor, however many nodes run. */
  private static final List<String> SHARED =
      List.of(
          // Executor and timers of gRPC, also in Ratis's copy. They end when idle.
          "grpc-default-",
          "grpc-nio-",
          "grpc-shared-destroyer-",
          // Netty's thread for promises without an event loop. It ends when idle.
          "globalEventExecutor",
          // Threads of the JDK.
          "ForkJoinPool",
          "Common-Cleaner",
          "Attach Listener",
          // Threads of the tests.
          "awaitility");

  static boolean canBeTaken() {
    return Files.isDirectory(PROC.resolve("fd"));
  }

  static Footprint now() {
    return new Footprint(
        javaThreads(),
        rocksDbThreads(),
        openFiles(),
        heapAfterCollection(),
        directMemory(),
        nativeMemory());
  }

  static Set<Thread> javaThreads() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(Thread::isAlive)
        .filter(thread -> SHARED.stream().noneMatch(thread.getName()::startsWith))
        .collect(Collectors.toSet());
  }

  static long rocksDbThreads() {
    return each(PROC.resolve("task"), task -> text(task.resolve("comm")))
        .filter(name -> name.startsWith("rocksdb"))
        .count();
  }

  static Map<String, Long> openFiles() {
    return each(PROC.resolve("fd"), Footprint::target)
        // Each socket and each pipe has its own number.
        .map(target -> target.replaceAll(":\\[\\d+]", ""))
        .collect(Collectors.groupingBy(it -> it, TreeMap::new, Collectors.counting()));
  }

  /** Applies {@code reader} to each entry. Threads and descriptors may disappear meanwhile. */
  private static Stream<String> each(Path directory, Function<Path, String> reader) {
    try (Stream<Path> entries = Files.list(directory)) {
      return entries.map(reader).filter(text -> !text.isEmpty()).toList().stream();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static String target(Path descriptor) {
    try {
      return Files.readSymbolicLink(descriptor).toString();
    } catch (NoSuchFileException closed) {
      return "";
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static String text(Path file) {
    try {
      return Files.readString(file);
    } catch (IOException ended) {
      return "";
    }
  }

  private static long heapAfterCollection() {
    // The second collection frees what cleaners released after the first.
    System.gc();
    System.gc();
    return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
  }

  private static long directMemory() {
    long nio =
        ManagementFactory.getPlatformMXBeans(BufferPoolMXBean.class).stream()
            .mapToLong(BufferPoolMXBean::getMemoryUsed)
            .sum();
    long netty = io.netty.util.internal.PlatformDependent.usedDirectMemory();
    // It is -1 if Netty does not count.
    return nio + Math.max(0, netty);
  }

  /**
   * The Java heap has low addresses, which compressed pointers can reach. Memory of malloc has high
   * ones.
   */
  private static long nativeMemory() {
    long kib = 0;
    boolean isNative = false;
    for (String line : text(PROC.resolve("smaps")).lines().toList()) {
      Matcher mapping = MAPPING.matcher(line);
      if (mapping.lookingAt()) {
        isNative = Long.parseUnsignedLong(mapping.group(1), 16) > COMPRESSED_POINTERS_END;
      } else if (isNative && line.startsWith("Rss:")) {
        kib += Long.parseLong(line.replaceAll("\\D", ""));
      }
    }
    return kib * 1024;
  }

  @Override
  public String toString() {
    return threads.size()
        + " threads, "
        + rocksThreads
        + " of RocksDB, "
        + files.values().stream().mapToLong(it -> it).sum()
        + " descriptors, heap "
        + heapBytes / 1024
        + " KiB, direct "
        + directBytes / 1024
        + " KiB, native "
        + nativeBytes / 1024
        + " KiB";
  }
}
