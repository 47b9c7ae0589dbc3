// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.snapshot;

import dev.stele.cli.CliException;
import dev.stele.cli.FileArguments;
import dev.stele.cli.FileProblem;
import dev.stele.cli.Terminal;
import dev.stele.snapshot.Identities;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The option of commands that read snapshots. */
public final class IdentityOption {
  private static final String NAME = "--identity";

  @Option(
      names = NAME,
      paramLabel = "FILE",
      description = "The age identity file that decrypts an encrypted snapshot.")
  private @Nullable Path file;

  private @Nullable Identities identities;

  /** Reads the file only once, because it may be a pipe. */
  public Identities read(Terminal terminal) {
    if (file == null) {
      return Identities.NONE;
    }
    if (file.toString().toUpperCase(Locale.ROOT).contains("AGE-SECRET-KEY-")) {
      throw CliException.badInput(NAME, "needs the name of the identity file, not the key in it");
    }
    if (identities == null) {
      // A pipe is not buffered, so that the secret key reaches no disk.
      Path path = FileArguments.resolveInput(terminal, file);
      try {
        identities = Identities.read(path);
      } catch (IOException e) {
        throw CliException.badInput(NAME, "cannot read " + FileProblem.of(path, e));
      } catch (IllegalArgumentException e) {
        throw CliException.badInput(NAME, file + ": " + e.getMessage());
      }
    }
    return identities;
  }
}
