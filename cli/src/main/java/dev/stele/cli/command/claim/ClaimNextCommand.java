// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.claim;

import dev.stele.client.ClaimGrant;
import dev.stele.client.LeaseRef;
import dev.stele.client.StoreClient;
import java.util.concurrent.CompletableFuture;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code stele claim next}. */
@Command(
    name = "next",
    header = "Take the first idle claim of a pool.",
    description = {
      "Items are taken in key order, or the lowest free one of a range. Concurrent"
          + " callers get different claims.",
      "Exits with code 1 if no claim is idle, the pool or the owner is at its"
          + " limit, or the owner is a draining member."
    },
    footer = {
      "  stele claim next shards --lease member/node7:41",
      "  stele claim next ports/web --lease $STELE_LEASE:$STELE_TOKEN -o json"
    })
public final class ClaimNextCommand extends ClaimTakeCommand {
  @Parameters(paramLabel = "POOL", description = "The pool's name, without pool/.")
  private String pool = "";

  @Override
  CompletableFuture<ClaimGrant> take(StoreClient client, LeaseRef under) {
    return client.claims().next(pool, under);
  }
}
