// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.claim;

import dev.stele.cli.ClaimArgument;
import dev.stele.cli.UnsignedArgument;
import dev.stele.client.ClaimGrant;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.LeaseRef;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.Claim;
import java.util.concurrent.CompletableFuture;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele claim takeover}. */
@Command(
    name = "takeover",
    header = "Take over a claim that has no live owner.",
    description =
        "Exits with code 1 if its owner's lease is still held, its epoch differs, or"
            + " it is retired.",
    footer = "  stele claim takeover shards/7 --epoch 3 --lease member/node8:52")
public final class ClaimTakeoverCommand extends ClaimTakeCommand {
  @Parameters(
      paramLabel = "CLAIM",
      converter = ClaimArgument.class,
      description = "POOL/ITEM, or the full key.")
  private FactKey<Claim> claim = Keys.claim("");

  @Option(
      names = "--epoch",
      paramLabel = "E",
      required = true,
      converter = UnsignedArgument.class,
      description = "The current claim epoch. The takeover increments it.")
  private long epoch;

  @Override
  CompletableFuture<ClaimGrant> take(StoreClient client, LeaseRef under) {
    return client.claims().takeover(claim, epoch, under);
  }
}
