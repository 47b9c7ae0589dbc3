// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.application.CuratorApplication;
import dev.stele.bench.application.SteleApplication;
import dev.stele.bench.system.Client;
import dev.stele.bench.system.Cluster;
import dev.stele.bench.system.Folders;
import dev.stele.bench.system.JavaCommand;
import dev.stele.cli.dev.ChildProcess;
import java.io.IOException;
import java.io.StringReader;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.TimeUnit;

/** The rows that an application measures in a new JVM. One run gives all rows of a kind. */
final class ApplicationRows {
  /** Within the cluster's range of ports, and above those of its nodes. */
  private static final int EMBEDDED_PORT_OFFSET = 80;

  private final Cluster cluster;
  private final Times times;
  private final Properties results = new Properties();

  ApplicationRows(Cluster cluster, Times times) {
    this.cluster = cluster;
    this.times = times;
  }

  Measured measure(Client client, Row row) throws IOException, InterruptedException {
    if (!results.containsKey(row.id())) {
      Path directory = Files.createTempDirectory("stele-application-");
      try {
        results.load(new StringReader(run(command(client, row, directory), directory)));
      } finally {
        Folders.delete(directory);
      }
    }
    if (!results.containsKey(row.id())) {
      throw new IOException("this platform does not report it");
    }
    return Measured.of(Double.parseDouble(results.getProperty(row.id())), "");
  }

  private List<String> command(Client client, Row row, Path directory) {
    Class<?> main = client == Client.CURATOR ? CuratorApplication.class : SteleApplication.class;
    List<String> nodes = cluster.endpoints(client).addresses();
    if (row.kind == Row.Kind.LOCK) {
      return JavaCommand.of(
          client,
          main,
          "lock",
          String.join(",", nodes),
          times.warmup().toString(),
          times.row().toString());
    }
    int port = URI.create("//" + nodes.get(0)).getPort() + EMBEDDED_PORT_OFFSET;
    return JavaCommand.of(
        client, main, "embed", directory.resolve("data").toString(), Integer.toString(port));
  }

  private String run(List<String> command, Path directory)
      throws IOException, InterruptedException {
    ChildProcess application =
        ChildProcess.start(
            "application", new ProcessBuilder(command), Map.of(), directory.resolve("output"));
    try {
      long seconds = times.warmup().plusMinutes(2).toSeconds();
      if (!application.process().waitFor(seconds, TimeUnit.SECONDS)) {
        throw new IOException("the application did not end within " + seconds + " s");
      } else if (application.process().exitValue() != 0) {
        throw new IOException("the application failed: " + application.logFrom(0).strip());
      }
      return application.logFrom(0);
    } finally {
      application.kill();
    }
  }
}
