// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code stele bench get}. */
@Command(
    name = "get",
    header = "Measure read throughput and latency.",
    description = "Writes the keys first, then reads them.",
    footer = {
      "  stele bench get --clients 512 --connections 4 --duration 30s",
      "  stele bench get --clients 64 --local"
    })
public final class BenchGetCommand extends LoadCommand {
  @Option(names = "--local", description = "Use local reads instead of linearizable ones.")
  private boolean local;

  @Override
  LoadOptions options(LoadCommandOptions common) {
    return common.options(local ? LoadOperation.LOCAL_GET : LoadOperation.GET, false);
  }
}
