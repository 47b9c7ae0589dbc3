// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.internal;

import com.github.luben.zstd.util.Native;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Loads native libraries, which must be unpacked into a directory that allows execution. Hardened
 * hosts mount the temporary directory {@code noexec}, so it tries several.
 */
public final class NativeLoader {
  private static final String PROPERTY = "stele.native-dir";
  private static final String VARIABLE = "STELE_NATIVE_DIR";

  private NativeLoader() {}

  /** One attempt to load a library. */
  @FunctionalInterface
  public interface Library {
    /** Unpacks the library into {@code directory}, which is new and private, and loads it. */
    void loadFrom(Path directory) throws IOException;
  }

  /**
   * Loads zstd, unless it is loaded. Call this before using any of its classes: one that failed to
   * load the library is unusable for the rest of the process.
   */
  public static void zstd() throws IOException {
    if (Native.isLoaded()) {
      return;
    }
    try {
      load("zstd", System.getProperty("ZstdTempFolder"), into -> Native.load(into.toFile()));
    } catch (IOException noDirectory) {
      try {
        // An installed library needs no directory.
        Native.load();
      } catch (LinkageError notInstalled) {
        throw noDirectory;
      }
    }
  }

  /**
   * Loads a library from the first directory that works, and deletes the unpacked copy.
   *
   * @param preferred a directory from the library's own setting, which is tried first
   * @throws IOException if none works; the message has each failure, and the remedy
   */
  public static void load(String name, @Nullable String preferred, Library library)
      throws IOException {
    List<String> failures = new ArrayList<>();
    for (Path parent : directories(preferred)) {
      try {
        Path directory = Files.createTempDirectory(Files.createDirectories(parent), "stele-");
        try {
          library.loadFrom(directory);
          return;
        } finally {
          delete(directory);
        }
      } catch (IOException | RuntimeException | LinkageError e) {
        failures.add(parent + " (" + e.toString().lines().findFirst().orElse("") + ")");
      }
    }
    throw new IOException(
        ("cannot load the native library of %s from %s. Set %s or TMPDIR (in Java: -D%s) to a"
                + " writable directory that is not mounted noexec")
            .formatted(name, String.join(" or ", failures), VARIABLE, PROPERTY));
  }

  private static Set<Path> directories(@Nullable String preferred) {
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
    if (Path.of(home).isAbsolute()) {
      add(directories, home, ".cache/stele");
    }
    return directories;
  }

  private static void add(Set<Path> directories, @Nullable String parent, String child) {
    if (parent != null && !parent.isEmpty()) {
      directories.add(Path.of(parent, child).toAbsolutePath());
    }
  }

  private static void delete(Path directory) {
    try (Stream<Path> files = Files.list(directory)) {
      for (Path file : files.toList()) {
        Files.delete(file);
      }
      Files.delete(directory);
    } catch (IOException inUse) {
      // Windows keeps a loaded library's file.
    }
  }
}
