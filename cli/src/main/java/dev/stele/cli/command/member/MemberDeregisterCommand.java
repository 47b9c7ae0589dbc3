// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.member;

import dev.stele.cli.StoreCommand;
import dev.stele.cli.output.Json;
import dev.stele.client.LeaseChange;
import dev.stele.client.LeaseRef;
import dev.stele.client.StoreClient;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code stele member deregister}. */
@Command(
    name = "deregister",
    header = "Deregister a member.",
    description =
        "Deletes the member and its endpoints in one revision. Its claims become idle"
            + " or retired, as their pools specify, and its process loses the lease.",
    footer = "  stele member deregister rack1/node7 --token 41")
public final class MemberDeregisterCommand extends StoreCommand {
  @Mixin private IncarnationOption life = new IncarnationOption();

  @Override
  protected int run(StoreClient client) throws Exception {
    LeaseRef lease = life.lease();
    LeaseChange change = await(client.members().deregister(lease));
    return show(
        Json.object()
            .put("revision", change.revision())
            .put("key", "member/" + life.name())
            .put("duplicate", change.duplicate()),
        "revision " + change.revision());
  }
}
