// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.claim;

import dev.stele.cli.StoreCommand;
import dev.stele.cli.output.Json;
import dev.stele.client.StoreClient;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code stele claim add}. */
@Command(
    name = "add",
    header = "Add idle claims to a pool.",
    description =
        "Existing claims are left unchanged. A pool with a range does not need this" + " command.",
    footer = {"  stele claim add shards a b c", "  stele claim add shards $(seq -w 0 999)"})
public final class ClaimAddCommand extends StoreCommand {
  @Parameters(index = "0", paramLabel = "POOL", description = "The pool's name, without pool/.")
  private String pool = "";

  @Parameters(
      index = "1..*",
      arity = "1..*",
      paramLabel = "ITEM",
      description = "The last segment of the claim's key.")
  private List<String> items = new ArrayList<>();

  @Override
  protected int run(StoreClient client) throws Exception {
    Set<String> wanted = new LinkedHashSet<>(items);
    int added = await(client.claims().add(pool, wanted));
    int present = wanted.size() - added;
    return show(
        Json.object().put("pool", pool).put("added", added).put("present", present),
        added + " added" + (present == 0 ? "" : ", " + present + " already present"));
  }
}
