// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.lease;

import dev.stele.cli.StoreCommand;
import dev.stele.cli.output.Json;
import dev.stele.client.LeaseChange;
import dev.stele.client.LeaseRef;
import dev.stele.client.StoreClient;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code stele lease handover}. */
@Command(
    name = "handover",
    header = "Transfer a lease to another holder, with a new fencing token.",
    description =
        "Prints the new token. The new holder gets a full TTL, bound facts stay"
            + " bound, and the old token is fenced.",
    footer = "  stele lease handover controllers/scheduler --token 41 --to scheduler-3")
public final class LeaseHandoverCommand extends StoreCommand {
  @Mixin private TokenOption token = new TokenOption();

  @Option(
      names = "--to",
      paramLabel = "HOLDER",
      required = true,
      description = "The next holder's name.")
  private String to = "";

  @Override
  protected int run(StoreClient client) throws Exception {
    LeaseRef lease = token.lease();
    LeaseChange change = await(client.leases().handOver(lease, to));
    return show(
        Json.object()
            .put("name", lease.name())
            .put("holder", to)
            .put("token", change.lease().token())
            .put("duplicate", change.duplicate()),
        "token " + change.lease().token() + " of " + lease.name());
  }
}
