// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.system.Client;
import dev.stele.bench.system.Security;
import dev.stele.bench.system.Servers;
import dev.stele.bench.system.ZooKeeperServers;
import java.util.List;
import java.util.Locale;

/**
 * A column of the comparison: servers, and one kind of client.
 *
 * @param security of its clusters; the TLS rows use at least TLS
 * @param peers the names of the contenders that its results are compared with
 */
record Contender(
    String name, Servers servers, Security security, Client client, List<String> peers) {
  static final String ETCD = "etcd";
  static final String CURATOR = "curator";
  static final String BASELINE = "baseline";

  /** The ids of those that run when none is named. */
  static final List<String> DEFAULT =
      List.of("stele", "stele-one-rpc-a-call", "stele-etcd-protocol", ETCD, CURATOR);

  private static final String ETCD_TLS = "etcd (TLS)";

  /** All contenders, installed or not. */
  static List<Contender> all(Servers stele, Servers etcd, Servers baseline) {
    return List.of(
        new Contender(
            "stele", stele, Security.NONE, Client.LIBRARY, List.of(ETCD, CURATOR, BASELINE)),
        new Contender("stele (one RPC a call)", stele, Security.NONE, Client.GRPC, List.of(ETCD)),
        new Contender("stele (etcd protocol)", stele, Security.NONE, Client.ETCD, List.of(ETCD)),
        new Contender("stele (TLS)", stele, Security.TLS, Client.LIBRARY, List.of(ETCD_TLS)),
        new Contender(
            "stele (permissions)", stele, Security.PERMISSIONS, Client.LIBRARY, List.of(ETCD_TLS)),
        new Contender(BASELINE, baseline, Security.NONE, Client.LIBRARY, List.of()),
        new Contender(ETCD, etcd, Security.NONE, Client.ETCD, List.of()),
        new Contender(ETCD_TLS, etcd, Security.TLS, Client.ETCD, List.of()),
        new Contender(CURATOR, new ZooKeeperServers(), Security.NONE, Client.CURATOR, List.of()),
        removed("zookeeper"),
        removed("ratis without a store"),
        removed("grpc echo"));
  }

  /** Scripts may still name these. They are skipped, like a system that is not installed. */
  private static Contender removed(String name) {
    Servers servers = new Servers.Missing(name, "it is no longer part of the comparison");
    return new Contender(name, servers, Security.NONE, Client.GRPC, List.of());
  }

  /** The name for options, for instance {@code stele-one-rpc-a-call}. */
  String id() {
    return name.toLowerCase(Locale.ROOT).replaceAll("[^a-z0-9]+", "-").replaceAll("-$", "");
  }

  boolean isBaseline() {
    return name.equals(BASELINE);
  }

  boolean supports(Row row) {
    if (client == Client.CURATOR) {
      return row.isOfApplication();
    }
    if (row.hasDelay()) {
      // This client stays at the node that it is given, and is the same for both systems.
      return client == Client.ETCD && security == Security.NONE;
    }
    return switch (row.kind) {
      case LOCK -> client == Client.LIBRARY && security == Security.NONE;
      // The application embeds this build.
      case EMBEDDED -> supports(Row.LOCK_1) && !isBaseline();
      case KUBERNETES -> client == Client.ETCD;
      // The new client of these rows does not use TLS.
      case NEW_CLUSTER, NEW_LEADER -> client != Client.GRPC && security == Security.NONE;
      // Without the library, a claim is the same call, and nothing retries during a failover.
      case CLAIM, FAILOVER, RESTART -> client != Client.GRPC;
      default -> true;
    };
  }

  Security securityFor(Row row) {
    return row.needsTls() && security == Security.NONE ? Security.TLS : security;
  }
}
