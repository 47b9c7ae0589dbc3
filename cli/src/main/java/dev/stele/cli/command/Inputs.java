// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command;

import dev.stele.cli.CliException;
import dev.stele.cli.FileArguments;
import dev.stele.cli.FileProblem;
import dev.stele.cli.Terminal;
import dev.stele.server.boot.config.SavedText;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;

/** Reads the files that the command line names. */
public final class Inputs {
  /** The maximum number of bytes read from a file; fits the largest transaction in any notation. */
  public static final int MAX_BYTES = 4 << 20;

  private Inputs() {}

  /** The file's text, or standard input's for {@code -}, without a byte-order mark. */
  public static String read(Terminal terminal, String option, String file) {
    return text(readBytes(terminal, option, file), option, file);
  }

  /** The text of these bytes, which {@code file} held. */
  public static String text(byte[] bytes, String option, String file) {
    try {
      return SavedText.of(bytes);
    } catch (IOException notUtf8) {
      throw CliException.badInput(option, named(file) + " " + notUtf8.getMessage());
    }
  }

  private static String named(String file) {
    return file.equals("-") ? "standard input" : file;
  }

  /** The same as raw bytes. */
  public static byte[] readBytes(Terminal terminal, String option, String file) {
    try (InputStream in =
        FileArguments.isStandardInput(Path.of(file))
            ? terminal.in()
            : Files.newInputStream(terminal.resolve(Path.of(file)))) {
      byte[] bytes = in.readNBytes(MAX_BYTES + 1);
      if (bytes.length > MAX_BYTES) {
        throw CliException.badInput(
            option, named(file) + " is larger than " + MAX_BYTES + " bytes");
      }
      return bytes;
    } catch (IOException unreadable) {
      throw CliException.badInput(
          option, "cannot read " + FileProblem.of(Path.of(file), unreadable));
    } catch (InvalidPathException noPath) {
      throw CliException.badInput(option, "cannot read " + file + ": " + noPath.getReason());
    }
  }
}
