// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place;

import dev.stele.snapshot.place.DirectoryPlace.FileOperations;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A disk whose user dies at a step that the test names: before it, or half-way through it when it
 * writes. It remembers what was not synced, for a loss of power.
 */
final class MortalDisk implements FileOperations {
  private final int last;
  private final Set<Path> unsynced = new HashSet<>();

  /** The former content of the last rename's target; null if there was none. */
  private final Map<Path, byte @Nullable []> renamedOver = new HashMap<>();

  private int steps;
  private boolean dead;

  /** The process is gone. */
  static final class Killed extends Error {
    private static final long serialVersionUID = 1;
  }

  /**
   * @param last so many steps are done whole; the one behind them is begun
   */
  MortalDisk(int last) {
    this.last = last;
  }

  /** Counts a step of something else than a folder place. */
  void step(Step begun, Step whole) throws IOException {
    if (dead) {
      throw new Killed();
    }
    if (steps++ == last) {
      dead = true;
      begun.run();
      throw new Killed();
    }
    whole.run();
  }

  /** What is done to the disk. */
  interface Step {
    void run() throws IOException;
  }

  /** Loses what was not synced: content is cut off, and the last rename may not have been. */
  void losePower(boolean undoRename) throws IOException {
    for (Path file : unsynced) {
      if (Files.exists(file)) {
        byte[] bytes = Files.readAllBytes(file);
        Files.write(file, Arrays.copyOf(bytes, bytes.length / 2));
      }
    }
    if (undoRename) {
      for (Map.Entry<Path, byte @Nullable []> before : renamedOver.entrySet()) {
        byte[] bytes = before.getValue();
        if (bytes == null) {
          Files.delete(before.getKey());
        } else {
          Files.write(before.getKey(), bytes);
        }
      }
    }
  }

  @Override
  public void createFolder(Path folder) throws IOException {
    step(() -> {}, () -> FileOperations.super.createFolder(folder));
  }

  @Override
  public void copy(Path from, Path to) throws IOException {
    write(to, Files.readAllBytes(from));
  }

  @Override
  public void write(Path to, byte[] bytes) throws IOException {
    unsynced.add(to);
    step(
        () -> FileOperations.super.write(to, Arrays.copyOf(bytes, bytes.length / 2)),
        () -> FileOperations.super.write(to, bytes));
  }

  @Override
  public void sync(Path path) throws IOException {
    step(() -> {}, () -> FileOperations.super.sync(path));
    unsynced.remove(path);
    if (Files.isDirectory(path)) {
      renamedOver.clear();
    }
  }

  @Override
  public void rename(Path from, Path to) throws IOException {
    byte[] before = Files.exists(to) ? Files.readAllBytes(to) : null;
    step(() -> {}, () -> FileOperations.super.rename(from, to));
    renamedOver.put(to, before);
    if (unsynced.remove(from)) {
      unsynced.add(to);
    }
  }

  @Override
  public void delete(Path file) throws IOException {
    step(() -> {}, () -> FileOperations.super.delete(file));
  }
}
