// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.HdrHistogram.Histogram;

/**
 * The machine of a run.
 *
 * @param cpu its model
 * @param cores number of cores that this process may use
 * @param memoryMebibytes of the machine
 * @param fileSystem of the data
 * @param fsync the time of a write of 4 KiB with fsync
 */
public record Machine(
    String cpu,
    int cores,
    long memoryMebibytes,
    String kernel,
    String java,
    String fileSystem,
    Machine.Fsync fsync) {
  static final double MEGABYTE = 1e6;

  private static final Pattern MODEL = Pattern.compile("(?m)^model name\\s*:\\s*(.+)$");
  private static final Pattern TOTAL = Pattern.compile("(?m)^MemTotal:\\s+(\\d+) kB");

  /**
   * Describes this machine.
   *
   * @param directory for the data; exists
   */
  public static Machine look(Path directory) throws IOException {
    return new Machine(
        first(MODEL, Path.of("/proc/cpuinfo"), System.getProperty("os.arch", "unknown")),
        Runtime.getRuntime().availableProcessors(),
        Long.parseLong(first(TOTAL, Path.of("/proc/meminfo"), "0")) / 1024,
        System.getProperty("os.name") + " " + System.getProperty("os.version"),
        System.getProperty("java.vm.name") + " " + System.getProperty("java.runtime.version"),
        Files.getFileStore(directory).type(),
        Fsync.measure(directory));
  }

  private static String first(Pattern pattern, Path file, String otherwise) throws IOException {
    if (!Files.isReadable(file)) {
      return otherwise;
    }
    Matcher matcher = pattern.matcher(Files.readString(file, StandardCharsets.UTF_8));
    return matcher.find() ? matcher.group(1).strip() : otherwise;
  }

  /** A one-line, human-readable description. */
  public String text() {
    return String.format(
        Locale.ROOT,
        "%s, %d cores, %,d MiB, %s, %s; data on %s, 4 KiB and fsync: p50 %.2f ms, p99 %.2f ms",
        cpu,
        cores,
        memoryMebibytes,
        kernel,
        java,
        fileSystem,
        fsync.p50Micros() / 1e3,
        fsync.p99Micros() / 1e3);
  }

  /** How long it takes to append 4 KiB to a file and force them to the disk, in microseconds. */
  public record Fsync(long p50Micros, long p99Micros) {
    private static final int BYTES = 4096;
    private static final int TIMES = 500;
    private static final long BOUND_NANOS = TimeUnit.SECONDS.toNanos(5);
    private static final long MAX_MICROS = TimeUnit.MINUTES.toMicros(1);

    static Fsync measure(Path directory) throws IOException {
      Path file = Files.createTempFile(directory, "fsync", ".tmp");
      Histogram micros = new Histogram(1, MAX_MICROS, 3);
      try (FileChannel channel = FileChannel.open(file, StandardOpenOption.APPEND)) {
        long began = System.nanoTime();
        for (int i = 0; i < TIMES && System.nanoTime() - began < BOUND_NANOS; i++) {
          long start = System.nanoTime();
          ByteBuffer block = ByteBuffer.allocate(BYTES);
          while (block.hasRemaining()) {
            channel.write(block);
          }
          channel.force(false);
          long took = TimeUnit.NANOSECONDS.toMicros(System.nanoTime() - start);
          micros.recordValue(Math.max(1, Math.min(MAX_MICROS, took)));
        }
      } finally {
        Files.delete(file);
      }
      return new Fsync(micros.getValueAtPercentile(50), micros.getValueAtPercentile(99));
    }
  }

  /** Reads process statistics from {@code /proc}. */
  static final class Processes {
    private static final Pattern RSS = Pattern.compile("VmRSS:\\s+(\\d+) kB");
    private static final double TICKS_PER_SECOND = 100;
    // Counted after the program's name in parentheses.
    private static final int USER_TICKS = 11;
    private static final int SYSTEM_TICKS = 12;

    private Processes() {}

    /** Finds a node that has exited unexpectedly. */
    static Optional<String> death(Cluster cluster) {
      List<Long> pids = cluster.pids();
      for (int node = 0; node < pids.size(); node++) {
        long pid = pids.get(node);
        if (pid != 0 && ProcessHandle.of(pid).filter(ProcessHandle::isAlive).isEmpty()) {
          return Optional.of("node " + node + " died");
        }
      }
      return Optional.empty();
    }

    /** CPU seconds that these processes have used; exited ones count as 0. */
    static double cpuSeconds(List<Long> pids) {
      double sum = 0;
      for (long pid : pids) {
        String stat = read(pid, "stat");
        String[] fields = stat.substring(stat.lastIndexOf(')') + 1).strip().split(" +", -1);
        if (fields.length > SYSTEM_TICKS) {
          sum += Long.parseLong(fields[USER_TICKS]) + Long.parseLong(fields[SYSTEM_TICKS]);
        }
      }
      return sum / TICKS_PER_SECOND;
    }

    /** Resident memory of a process in bytes; 0 if it is unknown. */
    static long residentBytes(long pid) {
      Matcher matcher = RSS.matcher(read(pid, "status"));
      return matcher.find() ? Long.parseLong(matcher.group(1)) * 1024 : 0;
    }

    /** Resident memory of the largest node in bytes; 0 if it is unknown. */
    static long largestBytes(Cluster cluster) {
      return cluster.pids().stream()
          .mapToLong(pid -> pid == 0 ? 0 : residentBytes(pid))
          .max()
          .orElse(0);
    }

    /** Empty if the process has ended, or on systems without {@code /proc}. */
    private static String read(long pid, String file) {
      try {
        return Files.readString(Path.of("/proc", String.valueOf(pid), file));
      } catch (IOException gone) {
        return "";
      }
    }
  }
}
