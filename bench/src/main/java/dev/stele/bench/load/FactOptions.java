// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import dev.stele.cli.CliException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of loads that write facts. */
public class FactOptions extends SharedOptions {
  private static final String KIND = "config/";
  private static final String DEFAULT_PREFIX = "config/bench/";

  @Option(
      names = "--warmup",
      paramLabel = "DURATION",
      defaultValue = "3s",
      description = "The warm-up time, which is not measured (default: 3s).")
  private Duration warmup = Duration.ofSeconds(3);

  @Option(
      names = "--value-bytes",
      paramLabel = "N",
      defaultValue = "128",
      description = "The document size in bytes, at least 16 (watches: 8; default: 128).")
  private int valueBytes = 128;

  @Option(
      names = "--keys",
      paramLabel = "N",
      description = "The number of keys, up to 100000; at least one per client (default: 1000).")
  private @Nullable Integer keys;

  public final Duration warmup() {
    return warmup;
  }

  public final int valueBytes() {
    return valueBytes;
  }

  public final int keys(int otherwise) {
    return keys == null ? otherwise : keys;
  }

  public final String prefix() {
    String prefix = prefix(DEFAULT_PREFIX);
    if (!prefix.startsWith(KIND)) {
      throw CliException.badInput(
          "--prefix", "must start with " + KIND + ", but is '" + prefix + "'");
    }
    return prefix;
  }
}
