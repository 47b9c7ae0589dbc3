// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code stele bench put}. */
@Command(
    name = "put",
    header = "Measure write throughput and latency.",
    description = {
      "Continues through failovers, and reports the longest write stall. With --verify,"
          + " reads every key's history at the end, and exits with code 1 unless it has every"
          + " acknowledged write exactly once and no rejected write."
    },
    footer = {
      "  stele bench put --clients 512 --connections 4 --duration 30s",
      "  stele bench put --clients 64 --verify -o json",
      "  stele bench put --rate 2000 --clients 256"
    })
public final class BenchPutCommand extends LoadCommand {
  @Option(
      names = "--verify",
      description = "Verify every write against its key's history at the end.")
  private boolean verify;

  @Override
  LoadOptions options(LoadCommandOptions common) {
    return common.options(LoadOperation.PUT, verify);
  }
}
