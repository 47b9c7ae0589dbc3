// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cluster;

import dev.stele.cli.CliException;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.output.Json;
import dev.stele.client.StoreClient;
import dev.stele.client.error.Reason;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code stele compact}. */
@Command(
    name = "compact",
    header = "Compact the history before a revision.",
    description = {
      "R becomes the oldest readable revision. Current facts stay, and nodes free"
          + " the disk space in the background.",
      "Nodes also compact automatically, by their compaction.* settings. Prints the"
          + " compaction revision (floor), which never decreases."
    },
    footer = {"  stele compact 120000", "  stele compact 120000 -o json | jq .floor"})
public final class CompactCommand extends StoreCommand {
  @Parameters(paramLabel = "R", description = "From 1 to the store's revision.")
  private long revision;

  @Override
  protected int run(StoreClient client) throws Exception {
    if (revision < 1) {
      throw new CliException(Reason.INVALID_FIELD, "R must be at least 1, but is " + revision, "R");
    }
    long floor = await(client.cluster().compact(revision));
    return show(Json.object().put("floor", floor), "floor " + floor);
  }
}
