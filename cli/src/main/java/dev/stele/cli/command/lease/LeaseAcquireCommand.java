// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.lease;

import dev.stele.cli.StoreCommand;
import dev.stele.cli.output.Json;
import dev.stele.client.LeaseGrant;
import dev.stele.client.LeaseOptions;
import dev.stele.client.StoreClient;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele lease acquire}. */
@Command(
    name = "acquire",
    header = "Acquire a lease and print its fencing token.",
    description =
        "The lease is not renewed automatically: use 'stele lease renew', or run a"
            + " command with 'stele lease hold'. Without NAME, the store generates one.",
    footer = {
      "  stele lease acquire controllers/scheduler --holder scheduler-2 --ttl 30s",
      "  stele lease acquire controllers/scheduler --holder scheduler-2 --ttl 30s --wait 5m",
      "  token=$(stele lease acquire jobs/nightly --ttl 10m -o json | jq .token)"
    })
public final class LeaseAcquireCommand extends StoreCommand {
  @Parameters(
      paramLabel = "NAME",
      arity = "0..1",
      defaultValue = "",
      description = "The lease's name, without lease/.")
  private String name = "";

  @Mixin private HoldingOptions holding = new HoldingOptions();

  @Override
  protected int run(StoreClient client) throws Exception {
    LeaseOptions options = holding.options(name);
    LeaseGrant grant = await(client.leases().grant(name, options));
    ObjectNode document = Json.object().put("name", grant.lease().name());
    options.holder().ifPresent(holder -> document.put("holder", holder));
    document
        .put("token", grant.lease().token())
        .put("ttlMillis", grant.ttl().toMillis())
        .put("duplicate", grant.duplicate());
    return show(document, "token " + grant.lease().token() + " of " + grant.lease().name());
  }
}
