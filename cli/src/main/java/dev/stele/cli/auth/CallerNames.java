// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.CliException;
import dev.stele.server.core.auth.Typos;
import dev.stele.tls.CertificateName;

/**
 * Expands short caller names: {@code alice} is the client that {@code stele cert client alice}
 * issued a certificate for.
 */
final class CallerNames {
  /** A caller that presents neither a certificate nor a token. */
  static final String ANONYMOUS = "anonymous";

  static final String TOKEN = "token:";

  private static final String EVERYBODY = "*";

  private final AuthFacts facts;
  private final String cluster;

  /**
   * @param cluster the cluster's name; empty if it is not known
   */
  CallerNames(AuthFacts facts, String cluster) {
    this.facts = facts;
    this.cluster = cluster;
  }

  /** The full name. An ambiguous name is rejected. */
  String whole(String name) {
    if (Typos.hasToken(name)) {
      throw CliException.badInput("NAME", "is an access token: use its caller's name, token:NAME");
    }
    if (name.contains(":") || name.equals(ANONYMOUS) || name.equals(EVERYBODY)) {
      return name;
    }
    String start = name.endsWith(EVERYBODY) ? name.substring(0, name.length() - 1) : name;
    String client;
    try {
      client = CertificateName.client(cluster.isEmpty() ? "CLUSTER" : cluster, start).uri();
    } catch (IllegalArgumentException wrong) {
      throw CliException.badInput("NAME", String.valueOf(wrong.getMessage()));
    }
    if (facts.has(AuthFacts.TOKEN + name)) {
      throw CliException.badInput(
          "NAME", "'" + name + "' is ambiguous: use " + TOKEN + name + " or " + client);
    }
    if (cluster.isEmpty()) {
      throw CliException.badInput(
          "NAME",
          "'"
              + name
              + "' is not a full name, and this cluster does not use certificates: use "
              + client);
    }
    return name.equals(start) ? client : client + EVERYBODY;
  }
}
