// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare.system;

import dev.stele.bench.compare.Ability;
import dev.stele.bench.compare.Cluster;
import dev.stele.bench.compare.Contender;
import dev.stele.bench.compare.system.NodeProcesses.Programs;
import dev.stele.bench.load.Driver;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Stele as a contender: servers of this build, started like {@code stele dev}. */
public final class SteleContender implements Contender {
  private static final int NODES = 3;

  private final Way way;
  private final Map<String, String> environment;
  private volatile List<String> command = List.of();

  /**
   * Stele with one kind of client.
   *
   * @param environment this process's variables; {@code STELE_LAUNCHER} is the script that starts
   *     servers
   */
  public SteleContender(Way way, Map<String, String> environment) {
    this.way = way;
    this.environment = Map.copyOf(environment);
  }

  private Optional<Path> launcher() {
    return Optional.ofNullable(environment.get("STELE_LAUNCHER"))
        .map(Path::of)
        .filter(Files::isExecutable);
  }

  @Override
  public String name() {
    return way.title;
  }

  @Override
  public String cluster() {
    return way == Way.ONE_RPC_A_CALL ? Way.CLIENT.title : way.title;
  }

  @Override
  public boolean isOnJvm() {
    return true;
  }

  @Override
  public Optional<String> missing() {
    return launcher().isPresent()
        ? Optional.empty()
        : Optional.of(
            "STELE_LAUNCHER is not set: run this command through the 'stele' launcher" + " script");
  }

  @Override
  public String version() {
    return launcher()
        .map(
            script ->
                Programs.firstLine(
                    List.of(script.toString(), "--version"), Map.of("STELE_NO_BUILD", "1")))
        .orElse("no launcher");
  }

  @Override
  public List<String> settings() {
    List<String> settings = new ArrayList<>();
    settings.add(
        "three servers on loopback as 'stele dev' starts them (fsync before each"
            + " acknowledgement), with the launcher's flags; the limit of facts in kind config"
            + " raised to "
            + SteleCluster.MAX_FACTS);
    if (!command.isEmpty()) {
      settings.add("JVM flags: " + String.join(" ", SteleCluster.flags(command)));
    }
    if (way.isSecure()) {
      settings.add("tls.mode: require; clients present certificates");
    }
    if (way == Way.PERMISSIONS) {
      settings.add(
          "cluster.auth: enforce; the load's role: " + SteleCluster.RULES.replace("\n", ", "));
    }
    settings.add("client: " + way.client);
    settings.add("claims: one call of Claims.next each; the store picks");
    settings.add(
        "leases: one KeepAlive stream a connection, up to 1,000 leases a message, over raw gRPC");
    return settings;
  }

  @Override
  public Set<Ability> abilities() {
    // Without the library a claim is the same call.
    return way == Way.ONE_RPC_A_CALL
        ? EnumSet.complementOf(EnumSet.of(Ability.CLAIM))
        : EnumSet.allOf(Ability.class);
  }

  @Override
  public Cluster start(Path directory, int basePort) throws IOException, InterruptedException {
    Path script = launcher().orElseThrow(() -> new IOException(missing().orElseThrow()));
    SteleCluster cluster =
        SteleCluster.start(
            way, script.toAbsolutePath(), environment, directory.toAbsolutePath(), basePort, NODES);
    command = cluster.command();
    return cluster;
  }

  @Override
  public Driver connect(Cluster running, int connections) throws IOException {
    if (!(running instanceof SteleCluster servers)) {
      throw new IllegalArgumentException("not a Stele cluster");
    }
    command = servers.command();
    return servers.connect(way, connections);
  }
}
