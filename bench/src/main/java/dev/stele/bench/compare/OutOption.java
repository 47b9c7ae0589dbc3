// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.load.Ranges;
import dev.stele.bench.system.Ports;
import dev.stele.cli.CliException;
import dev.stele.cli.Terminal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/**
 * The options of benchmarks that start their own clusters: the folder for results, and the ports.
 */
public final class OutOption {
  private static final DateTimeFormatter NAME =
      DateTimeFormatter.ofPattern("yyyyMMdd-HHmmss", Locale.ROOT).withZone(ZoneOffset.UTC);

  @Option(
      names = "--out",
      paramLabel = "DIR",
      description = "The directory for results and temporary data (default: bench-results/<time>).")
  private @Nullable Path out;

  @Option(
      names = "--port",
      paramLabel = "PORT",
      defaultValue = "21000",
      description = "The first port to try (default: 21000).")
  private int port = 21_000;

  /** The folder, which need not exist; fails if it is a file. */
  public Path resolve(Terminal terminal) {
    Path directory =
        terminal.resolve(out == null ? Path.of("bench-results", NAME.format(Instant.now())) : out);
    if (Files.exists(directory) && !Files.isDirectory(directory)) {
      throw CliException.badInput("--out", directory + " is not a directory");
    }
    return directory;
  }

  public Ports ports() {
    return Ranges.checked(() -> new Ports(port));
  }
}
