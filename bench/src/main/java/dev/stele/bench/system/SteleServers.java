// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import dev.stele.cli.dev.DevPlan;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** A build of Stele, run as the Linux archive runs it. Used by one thread. */
public final class SteleServers implements Servers {
  private final String name;
  private final Installation installation;
  private final Map<String, String> environment;
  private final int relays;
  private Description description = new Description("not started", List.of(), List.of());

  private SteleServers(
      String name, Installation installation, Map<String, String> environment, int relays) {
    this.relays = relays;
    this.name = name;
    this.installation = installation;
    this.environment = Map.copyOf(environment);
  }

  /**
   * Finds a build.
   *
   * @param environment this process's variables; {@code STELE_LAUNCHER} locates its checkout
   * @param other the checkout of the build; null for this one. It is only read
   */
  public static Servers find(Map<String, String> environment, @Nullable Path other)
      throws IOException {
    return find(environment, other, 0);
  }

  /** The same, for clusters that also have relays. */
  public static Servers find(Map<String, String> environment, @Nullable Path other, int relays)
      throws IOException {
    String name = other == null ? "stele" : "baseline";
    String launcher = environment.getOrDefault("STELE_LAUNCHER", "");
    if (launcher.isEmpty()) {
      return new Servers.Missing(
          name, "STELE_LAUNCHER is not set: run this command through the 'stele' launcher script");
    }
    Path own = Path.of(launcher).toRealPath().resolveSibling("");
    Path home = own.resolve("bench/target").resolve(other == null ? "installation" : name);
    return new SteleServers(
        name,
        new Installation(other == null ? own : other.toRealPath(), home),
        environment,
        relays);
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public Optional<String> missing() {
    return Optional.empty();
  }

  @Override
  public Description describe() {
    return description;
  }

  @Override
  public Cluster start(Path directory, int basePort, int nodes, Security security)
      throws IOException, InterruptedException {
    return start(directory, basePort, nodes, security, DelayedLinks.none());
  }

  @Override
  public Cluster startApart(Path directory, int basePort, int nodes, Duration roundTrip)
      throws IOException, InterruptedException {
    return start(directory, basePort, nodes, Security.NONE, new DelayedLinks(roundTrip));
  }

  private Cluster start(
      Path directory, int basePort, int nodes, Security security, DelayedLinks links)
      throws IOException, InterruptedException {
    Path launcher = installation.update(environment);
    String version = ProcessCluster.version(launcher);
    DevPlan plan =
        DevPlan.create(directory, nodes, basePort, security.requiresTls()).withRelays(relays);
    Cluster cluster = SteleCluster.start(launcher, environment, plan, security, links, false);
    long pid = cluster.pids().get(0);
    Installation.Jvm jvm = installation.inspect(pid, environment);
    List<String> arguments =
        ProcessHandle.of(pid)
            .flatMap(node -> node.info().arguments())
            .map(List::of)
            .orElse(List.of());
    description =
        new Description(
            version,
            List.of(
                "with the configuration of 'stele dev', the etcd listener, and up to "
                    + SteleCluster.MAX_FACTS
                    + " facts of kind config",
                "JVM flags: " + String.join(" ", flags(arguments))),
            jvm.differences().isEmpty()
                ? List.of()
                : List.of(
                    "this is not what the archive ships: " + String.join("; ", jvm.differences())));
    return cluster;
  }

  /** A JVM's arguments before the class path, with files but without their directories. */
  static List<String> flags(List<String> arguments) {
    return arguments.stream()
        .takeWhile(argument -> !argument.equals("-cp"))
        .map(flag -> flag.replaceFirst("=/.*/", "="))
        .toList();
  }
}
