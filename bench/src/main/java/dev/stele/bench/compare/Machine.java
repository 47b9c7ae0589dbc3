// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.load.Latencies;
import dev.stele.bench.load.Spread;
import dev.stele.bench.system.Cluster;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The machine of a run.
 *
 * @param cpu its model
 * @param cores number of cores that this process may use
 * @param fileSystem of the data
 * @param fsync the time to append 4 KiB to a file and force them to the disk
 */
record Machine(
    String cpu,
    int cores,
    long memoryMebibytes,
    String kernel,
    String java,
    String fileSystem,
    Spread fsync) {
  private static final int FSYNC_BYTES = 4096;
  private static final int FSYNCS = 500;
  private static final long FSYNC_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(5);

  /**
   * Describes this machine.
   *
   * @param directory for the data; exists
   */
  static Machine inspect(Path directory) throws IOException {
    return new Machine(
        proc("cpuinfo", "model name").orElse(System.getProperty("os.arch", "unknown")),
        Runtime.getRuntime().availableProcessors(),
        proc("meminfo", "MemTotal").map(Long::parseLong).orElse(0L) / 1024,
        System.getProperty("os.name") + " " + System.getProperty("os.version"),
        System.getProperty("java.vm.name") + " " + System.getProperty("java.runtime.version"),
        Files.getFileStore(directory).type(),
        timeFsync(directory));
  }

  /** The RSS of the largest node. */
  static Measured residentMemory(Cluster cluster) throws IOException {
    List<Long> megabytes = new ArrayList<>();
    for (long pid : cluster.pids()) {
      String kibibytes =
          proc(pid + "/status", "VmRSS")
              .orElseThrow(() -> new IOException("the kernel does not report the RSS of a node"));
      megabytes.add(Math.round(Long.parseLong(kibibytes) * 1024 / 1e6));
    }
    return Measured.of(Collections.max(megabytes).doubleValue(), "MB by node: " + megabytes);
  }

  /** The value of a field in a file of {@code /proc}, without the unit kB. */
  private static Optional<String> proc(String file, String field) throws IOException {
    Path path = Path.of("/proc", file);
    String text = Files.isReadable(path) ? Files.readString(path) : "";
    Matcher matcher = Pattern.compile("(?m)^" + field + "\\s*:\\s*(.+?)( kB)?$").matcher(text);
    return matcher.find() ? Optional.of(matcher.group(1).strip()) : Optional.empty();
  }

  private static Spread timeFsync(Path directory) throws IOException {
    Path file = Files.createTempFile(directory, "fsync", ".tmp");
    Latencies latencies = new Latencies();
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.APPEND)) {
      long began = System.nanoTime();
      for (int i = 0; i < FSYNCS && System.nanoTime() - began < FSYNC_TIMEOUT_NANOS; i++) {
        long start = System.nanoTime();
        channel.write(ByteBuffer.allocate(FSYNC_BYTES));
        channel.force(false);
        latencies.record(System.nanoTime() - start);
      }
    } finally {
      Files.delete(file);
    }
    return latencies.spread();
  }

  /** A one-line description. */
  String text() {
    return String.format(
        Locale.ROOT,
        "%s, %d cores, %,d MiB; data on %s with %.2f ms per fsync (p99 %.2f)",
        cpu,
        cores,
        memoryMebibytes,
        fileSystem,
        fsync.p50Millis(),
        fsync.p99Millis());
  }
}
