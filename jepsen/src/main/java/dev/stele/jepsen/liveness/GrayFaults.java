// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.liveness;

import dev.stele.jepsen.sandbox.Network;
import dev.stele.jepsen.sandbox.Preload.Syncs;
import dev.stele.jepsen.sandbox.SandboxCluster;
import dev.stele.jepsen.sandbox.ServerNode;
import java.io.Closeable;
import java.io.File;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** Faults under which a node stays up and reachable, but cannot do its job. */
final class GrayFaults {
  /** The limit of open files of every node. */
  static final int OPEN_FILES = 1_024;

  private static final Duration SLOW_SYNC = Duration.ofSeconds(1);

  private final SandboxCluster cluster;

  GrayFaults(SandboxCluster cluster) {
    this.cluster = cluster;
  }

  /** Writes a script into {@code folder} that runs {@code launcher} with few descriptors. */
  static Path withFewDescriptors(Path launcher, Path folder) throws IOException {
    Path script = folder.resolve("limited-stele");
    String quoted = "'" + launcher.toString().replace("'", "'\\''") + "'";
    Files.writeString(
        script, "#!/bin/sh\nulimit -n " + OPEN_FILES + " && exec " + quoted + " \"$@\"\n");
    return Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwx------"));
  }

  /** Begins {@code outage} if it is a gray one. Closing the result ends it. */
  Closeable begin(ServerNode node, Outage outage) throws IOException {
    Syncs syncs = cluster.syncs();
    switch (outage) {
      case HUNG_DISK -> syncs.slow(node.number(), Duration.ofDays(1));
      case SLOW_DISK -> syncs.slow(node.number(), SLOW_SYNC);
      case FAILING_DISK -> syncs.fail(node.number());
      case DAMAGED_LOG -> {
        return damageLog(node.data().resolve("raft"));
      }
      case STARVED -> {
        return node.slowDown();
      }
      case CROWDED -> {
        return new Crowd(
            new InetSocketAddress(cluster.network().address(node.number()), Network.API_PORT),
            OPEN_FILES + 100);
      }
      case KILLED, PAUSED, ISOLATED, DEAF, MUTE -> {}
    }
    return () -> syncs.heal(node.number());
  }

  /** Inverts a byte in the middle of the entries of each segment. */
  static Closeable damageLog(Path raft) throws IOException {
    List<FileChannel> segments = new ArrayList<>();
    for (File group : Objects.requireNonNullElse(raft.toFile().listFiles(), new File[0])) {
      File[] files = new File(group, "current").listFiles((in, name) -> name.startsWith("log_"));
      for (File file : Objects.requireNonNullElse(files, new File[0])) {
        try {
          segments.add(
              FileChannel.open(file.toPath(), StandardOpenOption.READ, StandardOpenOption.WRITE));
        } catch (NoSuchFileException purged) {
          // The node has just deleted it.
        }
      }
    }
    List<Closeable> repairs = new ArrayList<>();
    for (FileChannel segment : segments) {
      long position = writtenBytes(segment) / 2;
      invert(segment, position);
      repairs.add(() -> invert(segment, position));
      repairs.add(segment);
    }
    return all(repairs);
  }

  private static void invert(FileChannel file, long position) throws IOException {
    ByteBuffer one = ByteBuffer.allocate(1);
    if (file.read(one, position) == 1) {
      file.write(ByteBuffer.wrap(new byte[] {(byte) ~one.get(0)}), position);
    }
  }

  /** The open segment is filled with zeros in advance. */
  private static int writtenBytes(FileChannel segment) throws IOException {
    ByteBuffer content = ByteBuffer.allocate(Math.toIntExact(segment.size()));
    int end = Math.max(0, segment.read(content, 0));
    while (end > 0 && content.get(end - 1) == 0) {
      end--;
    }
    return end;
  }

  private static Closeable all(List<Closeable> steps) {
    return () -> {
      for (Closeable step : steps) {
        step.close();
      }
    };
  }
}
