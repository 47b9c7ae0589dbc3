// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls.internal;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;

/** The names and paths that a platform allows. */
public final class FileNames {
  private static final Pattern DEVICE =
      Pattern.compile("(CON|PRN|AUX|NUL|COM[0-9]|LPT[0-9]) *(\\..*)?", Pattern.CASE_INSENSITIVE);

  private FileNames() {}

  /** Whether Windows takes {@code name} for a device, as it does "aux" and "nul.json". */
  public static boolean isWindowsDevice(String name) {
    return DEVICE.matcher(name).matches();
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
    return nativeProblem(
        directory.toAbsolutePath().toString(),
        below,
        System.getProperty("os.name"),
        System.getProperty("sun.jnu.encoding", "UTF-8"));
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
    for (String name : windows ? path.split("\\\\", -1) : new String[0]) {
      if (isWindowsDevice(name)) {
        return Optional.of("Windows reserves the name '" + name + "'");
      }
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
