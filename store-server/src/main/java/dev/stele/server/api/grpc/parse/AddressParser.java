// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc.parse;

import static dev.stele.server.api.grpc.parse.RequestFields.invalid;

import dev.stele.server.core.kind.Ipv4;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Limits;
import java.net.InetAddress;
import java.util.regex.Pattern;

/** Checks addresses of the form {@code host:port}. */
public final class AddressParser {
  private static final int PORT_MAX = 65_535;
  private static final Pattern PORT = Pattern.compile("[0-9]{1,5}");
  private static final Pattern NAME =
      Pattern.compile("[0-9A-Za-z_-]++(?:\\.[0-9A-Za-z_-]++)*+\\.?");
  private static final Pattern NUMBERS = Pattern.compile("[0-9.]+");
  private static final Pattern VERSION_6 = Pattern.compile("\\[[0-9A-Fa-f:.]{2,45}]");

  private AddressParser() {}

  /** The host must be a name, an IPv4 address, or an IPv6 address in brackets. */
  static void require(String address, String field) {
    if (address.isEmpty()) {
      throw invalid(field, "is not set: host:port is needed");
    }
    int bytes = Bytes.utf8(address).length();
    if (bytes > Limits.ADDRESS_MAX_BYTES) {
      throw invalid(
          field, "has " + bytes + " bytes, at most " + Limits.ADDRESS_MAX_BYTES + " are allowed");
    }
    int colon = address.lastIndexOf(':');
    // In an IPv6 address without a port, the last colon is inside the brackets.
    if (colon < 0 || address.endsWith("]")) {
      throw invalid(field, "has no port: host:port is needed");
    }
    if (!isHost(address.substring(0, colon))) {
      throw invalid(
          field,
          "has a host that is not a host name, an IPv4 address or an IPv6 address in brackets");
    }
    if (!isPort(address.substring(colon + 1))) {
      throw invalid(field, "must have a port from 1 to " + PORT_MAX);
    }
  }

  private static boolean isPort(String port) {
    return PORT.matcher(port).matches()
        && Integer.parseInt(port) >= 1
        && Integer.parseInt(port) <= PORT_MAX;
  }

  private static boolean isHost(String host) {
    if (NUMBERS.matcher(host).matches()) {
      return Ipv4.parse(host).isPresent();
    }
    return NAME.matcher(host).matches() || isVersion6(host);
  }

  private static boolean isVersion6(String host) {
    if (!VERSION_6.matcher(host).matches()) {
      return false;
    }
    try {
      InetAddress unused = InetAddress.ofLiteral(host);
      return true;
    } catch (IllegalArgumentException e) {
      return false;
    }
  }
}
