// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.claim;

import dev.stele.cli.CliException;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.output.Json;
import dev.stele.client.StoreClient;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele claim retry}. */
@Command(
    name = "retry",
    header = "Run items again that workers have given up.",
    description = "Makes them idle, and deletes their records in control/failed/POOL/.",
    footer = {"  stele claim retry thumbnails a.png", "  stele claim retry thumbnails --all"})
public final class ClaimRetryCommand extends StoreCommand {
  @Parameters(index = "0", paramLabel = "POOL", description = "The pool's name, without pool/.")
  private String pool = "";

  @Parameters(
      index = "1..*",
      paramLabel = "ITEM",
      description = "The last segment of the claim's key.")
  private List<String> items = new ArrayList<>();

  @Option(names = "--all", description = "Every item that was given up.")
  private boolean all;

  @Override
  protected int run(StoreClient client) throws Exception {
    if (all != items.isEmpty()) {
      throw CliException.badInput("ITEM", "give either the items to retry or --all");
    }
    List<String> retried =
        await(all ? client.claims().retry(pool) : client.claims().retry(pool, items));
    Set<String> skipped = new LinkedHashSet<>(items);
    retried.forEach(skipped::remove);
    if (!skipped.isEmpty()) {
      throw CliException.incomplete(
              retried.size() + " retried; not given up: " + String.join(", ", skipped))
          .withAdvice("'stele list control/failed/" + pool + "/' shows the failure records.");
    }
    return show(
        Json.object().put("pool", pool).put("retried", retried.size()),
        retried.size() + " retried");
  }
}
