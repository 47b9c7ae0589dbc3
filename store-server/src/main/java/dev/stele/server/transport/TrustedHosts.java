// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import com.google.common.base.Ascii;
import com.google.common.net.HostAndPort;
import com.google.common.net.InetAddresses;
import dev.stele.server.port.Membership;
import java.util.List;
import java.util.Optional;

/**
 * The defense against DNS rebinding, in which a web page points its own domain at a node. The
 * browser then treats the node as the page's origin, but still sends that domain as {@code Host}.
 * With TLS the browser refuses the node's certificate, so there is nothing to check.
 *
 * @param listed the setting {@code web.hosts}
 */
public record TrustedHosts(List<String> listed, Membership.Nodes cluster) {
  /** Whether the value of a {@code Host} header is an IP address, or a name of this cluster. */
  public boolean accepts(String header) {
    return name(header).map(this::isTrusted).orElse(false);
  }

  private boolean isTrusted(String name) {
    Optional<String> wanted = Optional.of(name);
    return name.equals("localhost")
        || InetAddresses.isInetAddress(name)
        || listed.stream().anyMatch(host -> name(host).equals(wanted))
        || cluster.nodes().stream().anyMatch(node -> name(node.api()).equals(wanted));
  }

  /** In lower case, and without port and final dot. */
  private static Optional<String> name(String authority) {
    try {
      String host = Ascii.toLowerCase(HostAndPort.fromString(authority).getHost());
      return Optional.of(host.endsWith(".") ? host.substring(0, host.length() - 1) : host);
    } catch (IllegalArgumentException malformed) {
      return Optional.empty();
    }
  }
}
