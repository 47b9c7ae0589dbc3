// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.member;

import com.google.common.net.InetAddresses;
import dev.stele.server.port.NodeAddress;
import dev.stele.tls.HostNodeIds;
import java.net.URL;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The peer URL of an etcd member. Raft uses its port, and Stele's API the port two above it,
 * because kubeadm puts the metrics on the one in between.
 */
public record PeerUrl(boolean isEncrypted, String host, int port) {
  private static final int API_OFFSET = 2;
  private static final int MAX_PORT = 65_535;
  private static final Pattern URL =
      Pattern.compile(
          "(https?)://(?:([0-9A-Za-z._-]{1,253})|\\[([0-9A-Fa-f:.]{2,45})]):([0-9]{1,5})/?");

  /** Empty unless {@code text} is an HTTP or HTTPS URL with a host and a port, and nothing else. */
  public static Optional<PeerUrl> parse(String text) {
    Matcher url = URL.matcher(text);
    if (!url.matches()) {
      return Optional.empty();
    }
    String host = url.group(2) != null ? url.group(2) : url.group(3);
    int port = Integer.parseInt(url.group(4));
    boolean isValidHost = !host.matches("[0-9.]+|.*:.*") || InetAddresses.isInetAddress(host);
    return isValidHost && port > 0 && port <= MAX_PORT - API_OFFSET
        ? Optional.of(new PeerUrl(url.group(1).equals("https"), host, port))
        : Optional.empty();
  }

  /** The URL's own {@code host:port}. */
  public String address() {
    return at(port);
  }

  public String apiAddress() {
    return at(port + API_OFFSET);
  }

  /** The node at this URL, with an id that depends on its host and on {@code seed}. */
  public NodeAddress newNode(String seed) {
    return node(HostNodeIds.of(host, address() + " " + seed));
  }

  public NodeAddress node(String id) {
    return new NodeAddress(id, apiAddress(), address());
  }

  private String at(int number) {
    return (host.contains(":") ? "[" + host + "]" : host) + ":" + number;
  }

  @Override
  public String toString() {
    return (isEncrypted ? "https://" : "http://") + address();
  }
}
