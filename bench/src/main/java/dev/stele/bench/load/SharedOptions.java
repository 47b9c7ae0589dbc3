// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import dev.stele.cli.CliException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of all loads on a running cluster. */
public class SharedOptions {
  @Option(
      names = "--connections",
      paramLabel = "N",
      description = "The number of shared connections (default: 1; watches: 10).")
  private @Nullable Integer connections;

  @Option(
      names = {"--duration", "--for"},
      paramLabel = "DURATION",
      defaultValue = "10s",
      description = "The measurement time (default: 10s).")
  private Duration duration = Duration.ofSeconds(10);

  @Option(
      names = "--prefix",
      paramLabel = "PREFIX",
      description =
          "The key prefix (default: config/bench/; for leases and members, bench/). Puts,"
              + " gets and watches must stay under config/.")
  private @Nullable String prefix;

  public final Duration duration() {
    return duration;
  }

  /** The number of connections, or {@code otherwise} if none was given. */
  public final int connections(int otherwise, int max) {
    int asked = connections == null ? otherwise : connections;
    if (asked < 1 || asked > max) {
      throw CliException.badInput(
          "--connections", "must be between 1 and " + max + ", but is " + asked);
    }
    return asked;
  }

  public final String prefix(String otherwise) {
    return prefix == null ? otherwise : prefix;
  }
}
