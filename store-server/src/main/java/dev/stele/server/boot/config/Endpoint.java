// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

/**
 * A network address.
 *
 * @param host a host name or an IP address; IPv6 without brackets
 * @param port 0 to 65535; for a listener, 0 means any free port
 */
public record Endpoint(String host, int port) {
  private static final int MAX_PORT = 65_535;

  public Endpoint {
    if (host.isEmpty() || port < 0 || port > MAX_PORT) {
      throw new IllegalArgumentException("invalid endpoint: host \"" + host + "\", port " + port);
    }
  }

  /** Parses {@code host:port}, with IPv6 addresses in brackets. */
  static Endpoint parse(String text) throws BadValue {
    int colon = text.lastIndexOf(':');
    String host = colon < 0 ? text : text.substring(0, colon);
    boolean bracketed = host.startsWith("[") && host.endsWith("]");
    if (bracketed) {
      host = host.substring(1, host.length() - 1);
    }
    boolean hostIsPlain =
        bracketed ? host.matches("[0-9A-Fa-f:.%a-z]+") : host.matches("[0-9A-Za-z._-]+");
    String port = colon < 0 ? "" : text.substring(colon + 1);
    if (!hostIsPlain || !port.matches("[0-9]{1,5}") || Integer.parseInt(port) > MAX_PORT) {
      throw new BadValue("host:port, as in 127.0.0.1:7400 or [::1]:7400, port at most 65535");
    }
    return new Endpoint(host, Integer.parseInt(port));
  }

  /** Whether this is a loopback address. Host names other than localhost are assumed not to be. */
  public boolean isLoopback() {
    return host.equals("localhost")
        || host.matches("127(\\.[0-9]{1,3}){3}")
        || host.equals("::1")
        || host.equals("0:0:0:0:0:0:0:1");
  }

  /** The form that {@link #parse} accepts: {@code host:port}. */
  @Override
  public String toString() {
    return (host.indexOf(':') >= 0 ? "[" + host + "]" : host) + ":" + port;
  }
}
