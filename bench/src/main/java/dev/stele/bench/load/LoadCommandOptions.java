// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import picocli.CommandLine.Option;

/** The options of puts and gets. */
public final class LoadCommandOptions extends FactOptions {
  public static final int CONNECTIONS_MAX = 256;

  private static final int DEFAULT_KEYS = 1_000;

  @Option(
      names = "--clients",
      paramLabel = "N",
      defaultValue = "64",
      description = "The number of clients, each with one operation in flight (default: 64).")
  private int clients = 64;

  @Option(
      names = "--rate",
      paramLabel = "N",
      defaultValue = "0",
      description = {
        "The total operations per second, up to 100000 (default: unlimited). Latency then"
            + " counts from each operation's scheduled time, and the run continues for up to 10"
            + " s to start those that are overdue."
      })
  private int rate;

  @Option(
      names = "--keep",
      description = "Keep the written facts, instead of deleting them at the end.")
  private boolean keep;

  public boolean keep() {
    return keep;
  }

  public int connections() {
    return connections(1, CONNECTIONS_MAX);
  }

  public LoadOptions options(LoadOperation operation, boolean verify) {
    String below = prefix();
    return Ranges.checked(() ->
        new LoadOptions(
            operation,
            clients,
            warmup(),
            duration(),
            valueBytes(),
            keys(Math.max(DEFAULT_KEYS, clients)),
            below,
            verify,
            rate));
  }
}
