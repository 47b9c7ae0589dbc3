// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.CliException;
import dev.stele.cli.ClientFiles;
import dev.stele.cli.Target;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.boot.config.StoreConfig.Tls;
import dev.stele.server.port.NodeAddress;
import dev.stele.tls.CertificateName;
import dev.stele.tls.CertificateProblem;
import dev.stele.tls.PemFiles;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** How {@code --as-node} reaches the cluster. */
final class NodeTarget {
  static final String OPTION = "--as-node";

  private NodeTarget() {}

  /** The cluster of the node with this configuration, called with its certificate. */
  static Target of(StoreConfig config) {
    Tls tls = config.tls();
    if (tls.cert().isEmpty()) {
      throw CliException.badInput(
          OPTION, "the node has no tls.cert, so it has no certificate to authenticate with");
    }
    ClientFiles files =
        new ClientFiles(Path.of(tls.ca()), Path.of(tls.cert()), Path.of(tls.key()), null);
    return new Target(String.join(",", endpoints(config)), null, OPTION, Optional.of(files));
  }

  /**
   * Nodes know each other by id, so their certificates need not name the hosts in {@code
   * cluster.nodes}. A client checks the host, so then it calls this node as its certificate does.
   */
  private static List<String> endpoints(StoreConfig config) {
    List<String> hosts = hosts(Path.of(config.tls().cert()));
    List<String> all = new ArrayList<>();
    List<String> certified = List.of();
    for (NodeAddress node : config.cluster().nodes()) {
      all.add(node.api());
      int colon = node.api().lastIndexOf(':');
      String port = node.api().substring(colon);
      if (node.id().equals(config.node().id()) && !covers(hosts, node.api().substring(0, colon))) {
        certified =
            hosts.stream()
                .filter(host -> !host.startsWith("*"))
                .map(host -> (host.contains(":") ? "[" + host + "]" : host) + port)
                .toList();
      }
    }
    return certified.isEmpty() ? all : certified;
  }

  private static boolean covers(List<String> hosts, String host) {
    String wildcard = "*" + host.substring(Math.max(0, host.indexOf('.')));
    return hosts.stream()
        .anyMatch(each -> each.equalsIgnoreCase(host) || each.equalsIgnoreCase(wildcard));
  }

  private static List<String> hosts(Path certificate) {
    try {
      return CertificateName.hosts(PemFiles.certificates(certificate).get(0));
    } catch (CertificateProblem unusable) {
      throw CliException.badInput(OPTION, String.valueOf(unusable.getMessage()));
    }
  }
}
