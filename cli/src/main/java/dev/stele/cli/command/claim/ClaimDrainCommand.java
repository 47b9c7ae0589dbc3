// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.claim;

import dev.stele.cli.CliException;
import dev.stele.client.FactKey;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.Claim;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code stele claim drain}. */
@Command(
    name = "drain",
    header = "Ask the owner of a claim to release it.",
    description =
        "The owner is notified through its watch, and should start no new work. After"
            + " the deadline, the claim is taken away as if the owner were lost. Repeating"
            + " the command sets a new deadline.",
    footer = "  stele claim drain shards/7 --deadline 30s")
public final class ClaimDrainCommand extends ClaimChangeCommand {
  private static final Duration MAX = Duration.ofHours(24);

  @Option(
      names = "--deadline",
      paramLabel = "DURATION",
      required = true,
      description = "How long the owner has from now, 1ms to 24h.")
  private Duration deadline = Duration.ZERO;

  @Option(
      names = "--epoch",
      paramLabel = "E",
      description = "Drain only at this claim epoch (default: any).")
  private @Nullable Long epoch;

  @Override
  protected void prepare() {
    if (deadline.isZero() || deadline.compareTo(MAX) > 0) {
      throw CliException.badInput("--deadline", "must be between 1ms and 24h");
    }
  }

  @Override
  CompletableFuture<Long> change(StoreClient client, FactKey<Claim> which) {
    return epoch == null
        ? client.claims().drain(which, deadline)
        : client.claims().drain(which, epoch, deadline);
  }
}
