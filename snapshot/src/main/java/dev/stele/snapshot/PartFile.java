// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import dev.stele.tls.internal.PlatformFiles;
import dev.stele.tls.internal.PrivateFiles;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HexFormat;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.regex.Pattern;

/**
 * The unfinished replacement of a file. Each writer has its own and holds a lock on it, so an
 * unlocked one was left by a crash, and the next writer deletes it.
 */
record PartFile(Path path, FileChannel channel) implements AutoCloseable {
  /** How many characters of the target's name are kept. File systems limit a name to 255 bytes. */
  private static final int NAME_CHARACTERS = 56;

  /**
   * The part files that this process has open. Reopening and closing one would release its lock.
   */
  private static final Set<Path> OPEN = ConcurrentHashMap.newKeySet();

  /**
   * Creates a part file next to {@code file}, and applies {@code access} before any data is
   * written.
   */
  static PartFile beside(Path file, Optional<FileAccess> access) throws IOException {
    int[] kept = file.getFileName().toString().codePoints().limit(NAME_CHARACTERS).toArray();
    String name = new String(kept, 0, kept.length);
    deleteAbandoned(file.getParent(), name);
    while (true) {
      String unique = HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextLong());
      Path path = file.resolveSibling(name + "." + unique + WholeFile.PART_SUFFIX);
      PartFile part = create(path, access.isPresent());
      try {
        if (part.prepare(file, access)) {
          return part;
        }
      } catch (IOException | RuntimeException e) {
        part.close();
        throw e;
      }
      part.close();
    }
  }

  private static PartFile create(Path path, boolean ownerOnly) throws IOException {
    Set<StandardOpenOption> options =
        Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE);
    OPEN.add(path);
    try {
      return new PartFile(
          path,
          ownerOnly
              ? FileChannel.open(path, options, PrivateFiles.mode(path, "rw-------"))
              : FileChannel.open(path, options));
    } catch (IOException e) {
      OPEN.remove(path);
      // The caller knows the directory, but not the name of this file.
      String directory = path.getParent().toString();
      if (e instanceof AccessDeniedException) {
        throw new AccessDeniedException(directory);
      }
      throw e instanceof NoSuchFileException ? new NoSuchFileException(directory) : e;
    }
  }

  /** Returns false if another writer deleted the part file before it was locked. */
  private boolean prepare(Path file, Optional<FileAccess> access) throws IOException {
    try {
      FileAccess.inherit(path, file, access);
    } catch (IOException e) {
      if (Files.notExists(path)) {
        return false;
      }
      throw e;
    }
    try {
      PlatformFiles.lock(path, channel);
    } catch (IOException noLocks) {
      // The file system has no locks, so deleteAbandoned cannot lock the file either.
    }
    return Files.exists(path);
  }

  private static void deleteAbandoned(Path directory, String name) {
    Pattern parts =
        Pattern.compile(
            Pattern.quote(name) + "(\\.[0-9a-f]{16})?" + Pattern.quote(WholeFile.PART_SUFFIX));
    try (DirectoryStream<Path> all =
        Files.newDirectoryStream(
            directory, each -> parts.matcher(each.getFileName().toString()).matches())) {
      all.forEach(PartFile::deleteIfUnlocked);
    } catch (IOException | DirectoryIteratorException unlisted) {
      // A directory may be writable without being readable.
    }
  }

  private static void deleteIfUnlocked(Path part) {
    if (!Files.isRegularFile(part, LinkOption.NOFOLLOW_LINKS) || !OPEN.add(part)) {
      return;
    }
    try (FileChannel other = FileChannel.open(part, StandardOpenOption.READ)) {
      if (PlatformFiles.tryLock(part, other, true)) {
        Files.delete(part);
      }
    } catch (IOException notOurs) {
      // It is gone, or it belongs to another user.
    } finally {
      OPEN.remove(part);
    }
  }

  /** Deletes the part file, unless it was renamed. */
  @Override
  public void close() throws IOException {
    try (channel) {
      Files.deleteIfExists(path);
    } finally {
      OPEN.remove(path);
    }
  }
}
