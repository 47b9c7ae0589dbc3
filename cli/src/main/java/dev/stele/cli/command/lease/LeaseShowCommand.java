// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.lease;

import dev.stele.cli.CliException;
import dev.stele.cli.Durations;
import dev.stele.cli.ExitCode;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Printable;
import dev.stele.client.LeaseInfo;
import dev.stele.client.StoreClient;
import dev.stele.client.error.Reason;
import java.nio.charset.StandardCharsets;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele lease show}. */
@Command(
    name = "show",
    header = "Show who holds a lease.",
    description = "Exits with code 1 if the lease is not held.",
    footer = {
      "  stele lease show controllers/scheduler",
      "  stele lease show controllers/scheduler -o json"
    })
public final class LeaseShowCommand extends StoreCommand {
  @Parameters(paramLabel = "NAME", description = "The lease's name, without lease/.")
  private String name = "";

  @Override
  protected int run(StoreClient client) throws Exception {
    LeaseInfo lease =
        await(client.leases().get(name))
            .orElseThrow(
                () -> new CliException(Reason.NOT_FOUND, "lease/" + name + " is not held", "name"));
    if (isJson()) {
      print(json(lease));
      return ExitCode.OK;
    }
    print("lease/" + Printable.of(lease.lease().name()));
    print("  holder       " + Printable.of(lease.holder()));
    print("  token        " + lease.lease().token());
    print("  ttl          " + Durations.show(lease.ttl()));
    print("  remaining    " + Durations.show(lease.remaining()));
    print("  bound facts  " + lease.boundFacts());
    print("  waiters      " + lease.waiters());
    if (lease.metadata().length > 0) {
      print("  metadata     " + Printable.of(new String(lease.metadata(), StandardCharsets.UTF_8)));
    }
    return ExitCode.OK;
  }

  /** The names and their order are a contract. */
  static ObjectNode json(LeaseInfo lease) {
    return Json.object()
        .put("name", lease.lease().name())
        .put("holder", lease.holder())
        .put("token", lease.lease().token())
        .put("ttlMillis", lease.ttl().toMillis())
        .put("remainingMillis", lease.remaining().toMillis())
        .put("boundFacts", lease.boundFacts())
        .put("waiters", lease.waiters());
  }
}
