// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.claim;

import dev.stele.cli.LeaseArgument;
import dev.stele.cli.UnsignedArgument;
import dev.stele.client.FactKey;
import dev.stele.client.LeaseRef;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.Claim;
import java.util.concurrent.CompletableFuture;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code stele claim release}. */
@Command(
    name = "release",
    header = "Release a claim.",
    description = "The claim becomes idle, or retired with --retire.",
    footer = {
      "  stele claim release shards/7 --epoch 4 --lease member/node7:41",
      "  stele claim release vms/3 --epoch 1 --lease member/node7:41 --retire"
    })
public final class ClaimReleaseCommand extends ClaimChangeCommand {
  @Option(
      names = "--epoch",
      paramLabel = "E",
      required = true,
      converter = UnsignedArgument.class,
      description = "The current claim epoch.")
  private long epoch;

  @Option(
      names = "--lease",
      paramLabel = "LEASE:TOKEN",
      required = true,
      converter = LeaseArgument.class,
      description = "The lease that owns the claim.")
  private LeaseRef lease = new LeaseRef("", 1);

  @Option(names = "--retire", description = "Never assign the claim again.")
  private boolean retire;

  @Override
  CompletableFuture<Long> change(StoreClient client, FactKey<Claim> which) {
    return client.claims().release(which, epoch, lease, retire);
  }
}
