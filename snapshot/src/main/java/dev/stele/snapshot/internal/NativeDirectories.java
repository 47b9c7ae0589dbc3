// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.internal;

import dev.stele.tls.internal.FileNames;
import dev.stele.tls.internal.PlatformFiles;
import dev.stele.tls.internal.PrivateFiles;
import java.io.File;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The directories into which native libraries are unpacked. Thread-safe. */
final class NativeDirectories {
  static final String PROPERTY = "stele.native-dir";
  static final String VARIABLE = "STELE_NATIVE_DIR";
  static final String PREFIX = "stele-native-";
  static final int MAX_OFFERED = 8;

  /** No process takes this long between unpacking and loading. */
  private static final Duration ABANDONED_AFTER = Duration.ofMinutes(5);

  /** The latest first. */
  private static final Deque<Path> OFFERED = new ArrayDeque<>();

  private NativeDirectories() {}

  static synchronized void offer(Path path) {
    if (!path.getFileSystem().equals(FileSystems.getDefault())) {
      return;
    }
    OFFERED.remove(path);
    OFFERED.addFirst(path);
    if (OFFERED.size() > MAX_OFFERED) {
      OFFERED.removeLast();
    }
  }

  private static synchronized List<Path> offered() {
    return List.copyOf(OFFERED);
  }

  /** In the order in which to try them. */
  static Set<Path> all(@Nullable String preferred) {
    Set<Path> directories = new LinkedHashSet<>();
    add(directories, preferred, "");
    add(directories, System.getProperty(PROPERTY), "");
    add(directories, System.getenv(VARIABLE), "");
    add(directories, System.getProperty("java.io.tmpdir"), "");
    // systemd sets the first for a service, which may have no home directory.
    add(directories, System.getenv("CACHE_DIRECTORY"), "");
    add(directories, System.getenv("XDG_CACHE_HOME"), "stele");
    String home = System.getProperty("user.home", "");
    // It is "?" for a user without an entry in /etc/passwd.
    if (new File(home).isAbsolute()) {
      add(directories, home, ".cache/stele");
    }
    // Last, also because Windows cannot delete such a directory while the library is loaded.
    for (Path path : offered()) {
      if (FileNames.problem(path).isPresent()) {
        continue;
      }
      Path existing = FileNames.existingPart(path);
      Path directory = Files.isDirectory(existing) ? existing : existing.getParent();
      if (directory != null && isTrusted(directory)) {
        directories.add(directory);
      }
    }
    return directories;
  }

  private static void add(Set<Path> directories, @Nullable String parent, String child) {
    try {
      if (parent != null && !parent.isEmpty()) {
        directories.add(Path.of(parent, child).toAbsolutePath());
      }
    } catch (InvalidPathException unusable) {
      // Such as a name that the locale cannot encode. The other directories remain.
    }
  }

  /**
   * Root must not run a library from a directory that another user owns. On Windows, all users can
   * write to most directories outside a home directory.
   */
  private static boolean isTrusted(Path directory) {
    try {
      if (PlatformFiles.isWindows(directory)) {
        return PrivateFiles.hasPrivateAcl(directory);
      }
      return !System.getProperty("user.name").equals("root")
          || Files.getOwner(directory).getName().equals("root");
    } catch (IOException unknown) {
      return false;
    }
  }

  /** The first directory that works, unless that is the temporary directory. */
  static Optional<Path> insteadOfTemporary() {
    Set<Path> temporary = new LinkedHashSet<>();
    add(temporary, System.getProperty("java.io.tmpdir"), "");
    return all(null).stream()
        .filter(NativeDirectories::allowsExecution)
        .findFirst()
        .filter(directory -> !temporary.contains(directory));
  }

  /** False if {@code directory} is not writable, or is mounted {@code noexec}. */
  static boolean allowsExecution(Path directory) {
    try {
      Path probe =
          Files.createTempFile(
              Files.createDirectories(directory),
              PREFIX,
              "",
              PrivateFiles.mode(directory, "rwx------"));
      try {
        return Files.isExecutable(probe);
      } finally {
        Files.delete(probe);
      }
    } catch (IOException unwritable) {
      return false;
    }
  }

  /** Creates a private directory, and deletes those that earlier processes had to leave. */
  static Path createIn(Path parent) throws IOException {
    Path directory = Files.createTempDirectory(Files.createDirectories(parent), PREFIX);
    Instant before = Instant.now().minus(ABANDONED_AFTER);
    try (DirectoryStream<Path> others = Files.newDirectoryStream(parent, PREFIX + "[0-9]*")) {
      for (Path other : others) {
        if (Files.isDirectory(other, LinkOption.NOFOLLOW_LINKS)
            && Files.getLastModifiedTime(other).toInstant().isBefore(before)
            && Files.getOwner(other, LinkOption.NOFOLLOW_LINKS).equals(Files.getOwner(directory))) {
          delete(other);
        }
      }
    } catch (IOException | DirectoryIteratorException changed) {
      // The next process tries again.
    }
    return directory;
  }

  /** Does not wait: Windows keeps a library's file until its process exits. */
  static void delete(Path directory) {
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory)) {
      for (Path file : files) {
        Files.delete(file);
      }
    } catch (IOException | DirectoryIteratorException inUse) {
      return;
    }
    boolean unusedIsDeleted = directory.toFile().delete();
  }
}
