// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.sandbox;

import dev.stele.jepsen.sandbox.Sandbox.Tools;
import java.io.IOException;
import java.io.OutputStream;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;

/**
 * An ext4 disk of a sandbox that can lose power: what was not synced is lost then. The kernel
 * writes back only every five minutes, so that almost nothing is saved by chance.
 */
public final class Disk {
  private static final String FILLER = "filler";
  private static final long FILLED_BY_HAND = 8 << 20;
  private static final int BLOCK_BYTES = 4096;

  private final Path image;
  private final Path root;

  private Disk(Path image, Path root) {
    this.image = image;
    this.root = root;
  }

  /** Creates an empty disk; it uses only as much memory as is written to it. */
  public static Disk create(String name, long bytes) throws IOException {
    Disk disk =
        new Disk(Sandbox.ROOT.resolve(name + ".image"), Sandbox.ROOT.resolve("disks/" + name));
    Files.createDirectories(disk.root);
    try (RandomAccessFile file = new RandomAccessFile(disk.image.toFile(), "rw")) {
      file.setLength(bytes);
    }
    Tools.run("mkfs.ext4", "-q", "-F", "-m", "0", disk.image.toString());
    disk.mount();
    return disk;
  }

  public Path root() {
    return root;
  }

  /**
   * Cuts the power and restores it. No process may have a file open there.
   *
   * @return whether a file was lost that had been written right before, and not synced
   */
  public boolean losePower() throws IOException {
    Path marker = root.resolve("not-synced");
    Files.writeString(marker, "lost");
    Tools.run("xfs_io", "-x", "-c", "shutdown", root.toString());
    Tools.run("umount", root.toString());
    mount();
    return !Files.exists(marker);
  }

  /** Fills it to the last byte, until {@link #empty}. */
  public void fill() throws IOException {
    long most = free() - FILLED_BY_HAND;
    if (most > 0) {
      Tools.run("fallocate", "-l", Long.toString(most), root.resolve(FILLER).toString());
    }
    // The file system reserves an unknown part for itself, so the rest is filled block by block.
    byte[] block = new byte[BLOCK_BYTES];
    try (OutputStream rest = Files.newOutputStream(root.resolve(FILLER + "-rest"))) {
      while (free() > 0) {
        rest.write(block);
      }
    } catch (IOException full) {
      if (free() > BLOCK_BYTES) {
        throw full;
      }
    }
  }

  /** Deletes what {@link #fill} wrote. */
  public void empty() throws IOException {
    Files.deleteIfExists(root.resolve(FILLER));
    Files.deleteIfExists(root.resolve(FILLER + "-rest"));
  }

  /** From now on writes hang. */
  public void freeze() throws IOException {
    Tools.run("fsfreeze", "--freeze", root.toString());
  }

  /** Unblocks the writes that have hung since {@link #freeze}. */
  public void thaw() throws IOException {
    Tools.run("fsfreeze", "--unfreeze", root.toString());
  }

  /** Whether a new file can be created within a second; otherwise it is created later. */
  public boolean takesFiles() throws IOException {
    Process touch = new ProcessBuilder("touch", root.resolve("touched").toString()).start();
    try {
      return touch.waitFor(1, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted at a disk that hangs", e);
    }
  }

  /** Bytes that can still be written. */
  public long free() throws IOException {
    return Files.getFileStore(root).getUsableSpace();
  }

  private void mount() throws IOException {
    Tools.run("mount", "-o", "loop,commit=300", image.toString(), root.toString());
  }
}
