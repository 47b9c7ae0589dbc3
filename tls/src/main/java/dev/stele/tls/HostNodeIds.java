// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;

/**
 * Node ids that contain a hash of the node's host, for certificates that name only hosts, as etcd's
 * do. A node can then check a peer's certificate without knowing the membership, which a lagging
 * node does not.
 */
public final class HostNodeIds {
  private static final int HOST_DIGITS = 12;
  private static final int SEED_DIGITS = 8;

  private HostNodeIds() {}

  /**
   * The id of a node at {@code host}.
   *
   * @param seed distinguishes the nodes that a host has over time
   * @throws IllegalArgumentException if the host is a malformed IP address
   */
  public static String of(String host, String seed) {
    int dot = host.indexOf('.');
    boolean hasDomain = dot > 0 && dot < host.lastIndexOf('.') && HostName.address(host).isEmpty();
    String wildcard = hasDomain ? hash("*" + host.substring(dot)) + "-" : "";
    return hash(host) + "-" + wildcard + digits(seed, SEED_DIGITS);
  }

  /** Whether a certificate for {@code hosts} is valid for the host of the node {@code id}. */
  public static boolean matches(String id, List<String> hosts) {
    try {
      return hosts.stream().anyMatch(host -> ("-" + id).contains("-" + hash(host) + "-"));
    } catch (IllegalArgumentException malformedAddress) {
      return false;
    }
  }

  /** The same, or for one of the hosts to which that node has {@code moved}. */
  static boolean matches(String id, List<String> hosts, List<String> moved) {
    return matches(id, hosts) || moved.stream().anyMatch(host -> matches(of(host, ""), hosts));
  }

  private static String hash(String host) {
    return digits(
        HostName.address(host)
            .map(address -> ":" + HexFormat.of().formatHex(address))
            .orElseGet(() -> host.toLowerCase(Locale.ROOT).replaceFirst("\\.$", "")),
        HOST_DIGITS);
  }

  private static String digits(String text, int count) {
    return CertificateName.sha256(text.getBytes(StandardCharsets.UTF_8)).substring(0, count);
  }
}
