// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import dev.stele.cli.dev.DevNode;
import dev.stele.cli.dev.DevPlan;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/** The {@code etcd} that is installed, with its defaults. */
public record EtcdServers(Path program) implements Servers {
  /** Looks for the program in the directories of a {@code PATH}. */
  public static Servers find(String path) {
    for (String directory : path.split(File.pathSeparator, -1)) {
      Path program = Path.of(directory, "etcd");
      if (!directory.isEmpty() && Files.isExecutable(program) && !Files.isDirectory(program)) {
        return new EtcdServers(program.toAbsolutePath());
      }
    }
    return new Servers.Missing(
        "etcd", "no etcd on the PATH; Debian and Ubuntu: apt install etcd-server");
  }

  @Override
  public String name() {
    return "etcd";
  }

  @Override
  public Optional<String> missing() {
    return Optional.empty();
  }

  @Override
  public Description describe() {
    return new Description(
        ProcessCluster.version(program),
        List.of("defaults, but --quota-backend-bytes=8GiB, and GODEBUG=gctrace=1 to log GC pauses"),
        List.of());
  }

  @Override
  public Cluster start(Path directory, int basePort, int nodes, Security security)
      throws IOException {
    return start(directory, basePort, nodes, security, DelayedLinks.none());
  }

  @Override
  public Cluster startApart(Path directory, int basePort, int nodes, Duration roundTrip)
      throws IOException {
    return start(directory, basePort, nodes, Security.NONE, new DelayedLinks(roundTrip));
  }

  private Cluster start(
      Path directory, int basePort, int nodes, Security security, DelayedLinks links)
      throws IOException {
    DevPlan plan = DevPlan.create(directory, nodes, basePort, security.requiresTls());
    boolean both = security == Security.OPTIONAL_TLS;
    if (security != Security.NONE) {
      plan.makeCertificates();
    }
    List<ProcessCluster.Launch> launches =
        plan.all().stream().map(node -> launch(plan, node, both, links)).toList();
    Endpoints endpoints = Endpoints.of(plan, DevNode::client);
    Endpoints tls = both ? Endpoints.of(plan, DevNode::etcd).withTls(plan) : endpoints;
    return new EtcdCluster(launches, endpoints, tls, links).start();
  }

  private ProcessCluster.Launch launch(
      DevPlan plan, DevNode node, boolean tlsPort, DelayedLinks links) {
    String scheme = plan.secure() ? "https://" : "http://";
    String peerScheme = tlsPort ? "https://" : scheme;
    Function<DevNode, String> peer = each -> peerScheme + links.to(each.peer());
    List<String> all = plan.all().stream().map(each -> each.id() + "=" + peer.apply(each)).toList();
    List<String> command =
        new ArrayList<>(
            List.of(
                program.toString(),
                "--name=" + node.id(),
                "--data-dir=" + node.data(),
                "--listen-client-urls="
                    + scheme
                    + node.client()
                    + (tlsPort ? ",https://" + node.etcd() : ""),
                "--advertise-client-urls=" + scheme + node.client(),
                "--listen-peer-urls=" + peerScheme + node.peer(),
                "--initial-advertise-peer-urls=" + peer.apply(node),
                "--initial-cluster=" + String.join(",", all),
                "--initial-cluster-state=new",
                "--quota-backend-bytes=" + (8L << 30)));
    if (plan.secure() || tlsPort) {
      command.addAll(tlsFlags(plan.certificate(node.id())));
    }
    // Version 3.4 needs the first variable to run on 64-bit ARM; elsewhere it has no effect.
    Map<String, String> variables =
        Map.of("ETCD_UNSUPPORTED_ARCH", "arm64", "GODEBUG", "gctrace=1");
    return new ProcessCluster.Launch("etcd-" + node.id(), command, variables, node.directory());
  }

  /** Mutual TLS, both for clients and between the nodes. */
  static List<String> tlsFlags(Path certificate) {
    return Stream.of("--", "--peer-")
        .flatMap(side ->
            Stream.of(
                side + "cert-file=" + certificate,
                side + "key-file=" + Endpoints.key(certificate),
                side + "trusted-ca-file=" + Endpoints.authority(certificate),
                side + "client-cert-auth"))
        .toList();
  }
}
