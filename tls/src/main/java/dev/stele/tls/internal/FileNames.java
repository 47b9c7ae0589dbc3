// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls.internal;

import java.io.IOError;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The names and paths that a platform allows. */
public final class FileNames {
  private static final Pattern DEVICE =
      Pattern.compile("(CON|PRN|AUX|NUL|COM[0-9]|LPT[0-9]) *(\\..*)?", Pattern.CASE_INSENSITIVE);

  private FileNames() {}

  /** Whether Windows takes {@code name} for a device, as it does "aux" and "nul.json". */
  public static boolean isWindowsDevice(String name) {
    return DEVICE.matcher(name).matches();
  }

  /** Whether {@code path} is /dev/null, or NUL on Windows. */
  public static boolean isNullDevice(Path path) {
    return path.equals(Path.of("/dev/null"))
        || (PlatformFiles.isWindows(path)
            && "NUL".equalsIgnoreCase(String.valueOf(path.getFileName())));
  }

  /** Why the platform can have no file at {@code path}, although Java accepts its syntax. */
  public static Optional<String> problem(Path path) {
    if (!PlatformFiles.isWindows(path) || isNullDevice(path)) {
      return Optional.empty();
    }
    try {
      return reservedOnWindows(path.toAbsolutePath().toString());
    } catch (IOError noDrive) {
      return Optional.of("there is no drive " + path.getRoot());
    }
  }

  static Optional<String> reservedOnWindows(String path) {
    return Stream.of(path.split("\\\\", -1))
        .filter(FileNames::isWindowsDevice)
        .findFirst()
        .map(name -> "Windows reserves the name '" + name + "'");
  }

  /** The entry that {@code file} stands for, if its directory has it in another case. */
  public static Optional<Path> otherCase(Path file) throws IOException {
    if (!Files.exists(file)) {
      return Optional.empty();
    }
    String name = String.valueOf(file.getFileName());
    try (DirectoryStream<Path> entries =
        Files.newDirectoryStream(file.toAbsolutePath().resolveSibling("."))) {
      for (Path entry : entries) {
        String other = String.valueOf(entry.getFileName());
        if (other.equalsIgnoreCase(name) && !other.equals(name) && Files.isSameFile(entry, file)) {
          return Optional.of(file.resolveSibling(other));
        }
      }
    }
    return Optional.empty();
  }

  /** Whether the directory of {@code file}, which has a lowercase name, ignores case. */
  public static boolean ignoresCase(Path file) throws IOException {
    String upper = String.valueOf(file.getFileName()).toUpperCase(Locale.ROOT);
    try {
      return Files.isSameFile(file, file.resolveSibling(upper));
    } catch (NoSuchFileException absent) {
      return false;
    }
  }

  /**
   * Why a native library cannot work below {@code directory}, although Java can.
   *
   * @param below the length of the longest path below it
   */
  public static Optional<String> nativeProblem(Path directory, int below) {
    return problem(directory)
        .or(() ->
            nativeProblem(
                directory.toAbsolutePath().toString(),
                below,
                System.getProperty("os.name"),
                System.getProperty("sun.jnu.encoding", "UTF-8")));
  }

  static Optional<String> nativeProblem(String path, int below, String system, String encoding) {
    boolean windows = system.startsWith("Windows");
    // JNI passes modified UTF-8, which encodes these characters differently.
    if (path.codePoints().anyMatch(Character::isSupplementaryCodePoint)) {
      return Optional.of("it has a character above U+FFFF, such as an emoji");
    }
    if (!windows && !encoding.equals("UTF-8") && path.chars().anyMatch(it -> it > 127)) {
      return Optional.of("it is not ASCII, and the locale's encoding is " + encoding);
    }
    if (windows && reservedOnWindows(path).isPresent()) {
      return reservedOnWindows(path);
    }
    // MAX_PATH and PATH_MAX, without the terminator. Only Java's own calls exceed the former.
    int limit = (windows ? 259 : system.startsWith("Mac") ? 1023 : 4095) - below;
    int length = windows ? path.length() : path.getBytes(StandardCharsets.UTF_8).length;
    return length > limit
        ? Optional.of("its length is " + length + ", but the limit is " + limit)
        : Optional.empty();
  }

  /** {@code path}, or else its nearest ancestor that exists; absolute. */
  public static Path existingPart(Path path) {
    Path at = path.toAbsolutePath();
    for (Path parent = at.getParent();
        parent != null && !Files.exists(at);
        parent = at.getParent()) {
      at = parent;
    }
    return at;
  }
}
