// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.lease;

import dev.stele.cli.Durations;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.output.Json;
import dev.stele.client.LeaseRef;
import dev.stele.client.StoreClient;
import java.time.Duration;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code stele lease renew}. */
@Command(
    name = "renew",
    header = "Renew a lease once.",
    description =
        "Count the new TTL from when you started this command. Fails with FENCED if"
            + " the lease is not held with this token; stop acting as its holder then.",
    footer = "  stele lease renew controllers/scheduler --token 41")
public final class LeaseRenewCommand extends StoreCommand {
  @Mixin private TokenOption token = new TokenOption();

  @Override
  protected int run(StoreClient client) throws Exception {
    LeaseRef lease = token.lease();
    Duration ttl = await(client.leases().renew(lease));
    return show(
        Json.object()
            .put("name", lease.name())
            .put("token", lease.token())
            .put("ttlMillis", ttl.toMillis()),
        "renewed for " + Durations.show(ttl));
  }
}
