// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import dev.stele.cli.Moment;
import dev.stele.cli.Terminal;
import dev.stele.client.ReadMode;
import dev.stele.client.StoreClient;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Option;

/** How fresh a read must be. */
final class ReadOptions {
  @ArgGroup private @Nullable Choice choice;

  /** Mutually exclusive options. */
  static final class Choice {
    @Option(
        names = "--at",
        paramLabel = Moment.LABEL,
        description =
            "Read at this past revision or time, such as 120, 10m or 14:05, unless it is compacted.")
    private @Nullable String at;

    @Option(
        names = "--at-least",
        paramLabel = "REVISION",
        description = "Read from any node, once it has applied this revision.")
    private @Nullable Long atLeast;

    @Option(
        names = "--local",
        description =
            "Read from any node without a quorum check, and report how stale the result"
                + " may be.")
    private boolean local;
  }

  /** Call it once: it resolves a time, and prints the revision. */
  ReadMode mode(StoreClient client, Terminal terminal) {
    if (choice == null) {
      return ReadMode.linearizable();
    }
    if (choice.at != null) {
      return ReadMode.at(Moment.of("--at", choice.at, terminal).revision(client, terminal));
    }
    return choice.atLeast != null ? ReadMode.atLeast(choice.atLeast) : ReadMode.local();
  }

  boolean isLocal() {
    return choice != null && choice.local;
  }
}
