// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static dev.stele.server.storage.Writer.delete;
import static dev.stele.server.storage.Writer.put;

import dev.stele.server.common.DurableFiles;
import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.port.Checkpoints.Checkpoint;
import dev.stele.server.port.Manifest;
import dev.stele.server.port.Receiver;
import dev.stele.server.port.Receiver.Missing;
import dev.stele.server.port.Receiver.RefusedException;
import dev.stele.server.port.Receiver.Staging;
import dev.stele.server.port.StateStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Copies checkpoints between stores, like nodes do over the network. */
final class Copying {
  static final StorageSettings SETTINGS =
      new StorageSettings(
          6 << 20, 1 << 20, 0, StorageSettings.Compression.LZ4, 2, 10_000_000, 1L << 30, 3_600_000);

  private static final int PIECE_BYTES = 1_000;

  private Copying() {}

  static RocksStateStore open(Path directory) {
    return RocksStateStore.open(directory, SETTINGS);
  }

  static RocksStateStore open(Path directory, DurableFiles disk) {
    return RocksStateStore.open(directory, SETTINGS, disk);
  }

  static Command form(String cluster) {
    return new FormCluster(new ClusterIdentity(cluster, 0), 1, new TreeMap<>());
  }

  /** Applies the log, which is the same for all stores, up to {@code index}. */
  static void follow(StateStore store, long index) {
    Writer writer = new Writer(store);
    for (long next = store.applied().index() + 1; next <= index; next++) {
      if (next == 0) {
        writer.apply(form("first"));
      } else {
        writer.apply(
            put("desired/" + next % 7, "body " + next), delete("desired/" + (next * 3) % 7));
      }
    }
  }

  /** Copies the whole checkpoint and completes it. */
  static void copy(Checkpoint checkpoint, Receiver intake) throws IOException, RefusedException {
    try (Staging staging = intake.begin(checkpoint.manifest())) {
      copy(checkpoint, staging, Long.MAX_VALUE);
      staging.complete();
    }
  }

  /** Copies the next {@code bytes}. */
  static void copy(Checkpoint checkpoint, Staging staging, long bytes) throws IOException {
    long copied = 0;
    for (Optional<Missing> next = staging.missing();
        next.isPresent() && copied < bytes;
        next = staging.missing()) {
      Missing gap = next.get();
      int length = (int) Math.min(Math.min(PIECE_BYTES, gap.bytes()), bytes - copied);
      staging.add(gap, checkpoint.read(gap.name(), gap.offset(), length));
      copied += length;
    }
  }

  /** Copies a folder with everything in it. */
  static void copyFolder(Path from, Path to) throws IOException {
    try (Stream<Path> found = Files.walk(from)) {
      for (Path path : found.toList()) {
        // On Windows, an open database lets nobody read this file, which it creates if necessary.
        if (!path.endsWith("LOCK")) {
          Files.copy(path, to.resolve(from.relativize(path)));
        }
      }
    }
  }

  /** A checkpoint in memory, which tests can change. */
  record Image(Manifest manifest, Map<String, byte[]> files) implements Checkpoint {
    static Image of(RocksStateStore store) throws IOException {
      try (Checkpoint checkpoint = store.checkpoints().take()) {
        Map<String, byte[]> files = new TreeMap<>();
        for (Manifest.File file : checkpoint.manifest().files()) {
          files.put(file.name(), checkpoint.read(file.name(), 0, (int) file.bytes()));
        }
        return new Image(checkpoint.manifest(), files);
      }
    }

    @Override
    public byte[] read(String name, long offset, int length) {
      return Arrays.copyOfRange(files.get(name), (int) offset, (int) offset + length);
    }

    @Override
    public void close() {}
  }
}
