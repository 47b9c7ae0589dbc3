// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.output.Json;
import dev.stele.client.CallerName;
import dev.stele.client.StoreClient;
import picocli.CommandLine.Command;

/** {@code stele auth whoami}. */
@Command(
    name = "whoami",
    header = "Show your identity, as the cluster sees it.",
    description = "Roles are granted to this identity.",
    footer = {"  stele auth whoami", "  stele auth whoami --cert bob.crt --ca ca.crt"})
public final class WhoAmICommand extends AuthSubcommand {

  @Override
  int work(StoreClient client) throws Exception {
    CallerName caller = await(client.cluster().whoAmI());
    return show(
        Json.object().put("name", caller.name()).put("cluster", caller.cluster()), caller.name());
  }
}
