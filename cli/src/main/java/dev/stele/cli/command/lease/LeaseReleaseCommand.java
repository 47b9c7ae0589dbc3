// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.lease;

import dev.stele.cli.StoreCommand;
import dev.stele.cli.output.Json;
import dev.stele.client.LeaseChange;
import dev.stele.client.LeaseRef;
import dev.stele.client.StoreClient;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code stele lease release}. */
@Command(
    name = "release",
    header = "Release a lease.",
    description =
        "Facts that are bound to it are deleted or updated in the same revision, as"
            + " their kinds specify.",
    footer = "  stele lease release controllers/scheduler --token 41")
public final class LeaseReleaseCommand extends StoreCommand {
  @Mixin private TokenOption token = new TokenOption();

  @Override
  protected int run(StoreClient client) throws Exception {
    LeaseRef lease = token.lease();
    LeaseChange change = await(client.leases().release(lease));
    return show(
        Json.object()
            .put("revision", change.revision())
            .put("key", "lease/" + lease.name())
            .put("duplicate", change.duplicate()),
        "revision " + change.revision());
  }
}
