// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** A program that runs clusters: etcd, or a build of Stele. */
public interface Servers {
  /** Its name in progress messages and directory names. */
  String name();

  /** Why it cannot run on this machine; empty if it can. */
  Optional<String> missing();

  /** Its version, and how it runs; complete once it has started a cluster. */
  Description describe();

  /**
   * Starts nodes with empty data, as processes on loopback, and waits until they serve.
   *
   * @param directory for data and logs; absolute
   * @param basePort the first port; each node has ten
   * @throws IOException when they do not start; nothing is left running then
   */
  Cluster start(Path directory, int basePort, int nodes, Security security)
      throws IOException, InterruptedException;

  /** The same without security, and with this round trip between any two nodes. */
  default Cluster startApart(Path directory, int basePort, int nodes, Duration roundTrip)
      throws IOException, InterruptedException {
    throw new IOException(name() + " cannot run with a delay between its nodes");
  }

  /**
   * @param settings what differs from the defaults, a line each
   * @param warnings why results may mislead, a sentence each
   */
  record Description(String version, List<String> settings, List<String> warnings) {}

  /** Servers that cannot run here. */
  record Missing(String name, String reason) implements Servers {
    @Override
    public Optional<String> missing() {
      return Optional.of(reason);
    }

    @Override
    public Description describe() {
      return new Description("", List.of(), List.of());
    }

    @Override
    public Cluster start(Path directory, int basePort, int nodes, Security security)
        throws IOException {
      throw new IOException(reason);
    }
  }
}
