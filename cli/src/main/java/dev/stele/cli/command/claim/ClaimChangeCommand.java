// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.claim;

import dev.stele.cli.ClaimArgument;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.output.Json;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.Claim;
import java.util.concurrent.CompletableFuture;
import picocli.CommandLine.Parameters;

/** A command that changes one claim. */
abstract class ClaimChangeCommand extends StoreCommand {
  @Parameters(
      paramLabel = "CLAIM",
      converter = ClaimArgument.class,
      description = "POOL/ITEM, or the full key.")
  private FactKey<Claim> claim = Keys.claim("");

  /** Changes the claim and returns the revision. */
  abstract CompletableFuture<Long> change(StoreClient client, FactKey<Claim> which);

  @Override
  protected final int run(StoreClient client) throws Exception {
    long revision = await(change(client, claim));
    return show(
        Json.object().put("revision", revision).put("key", claim.text()), "revision " + revision);
  }
}
