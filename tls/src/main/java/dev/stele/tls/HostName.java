// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import java.net.InetAddress;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Host names and IP addresses as they appear in certificates. Never performs a DNS lookup. */
final class HostName {
  private static final Pattern IPV4 = Pattern.compile("[0-9]+(\\.[0-9]+){3}");
  private static final Pattern LONG_NUMBER = Pattern.compile("[0-9]{4}");
  private static final Pattern NAME =
      Pattern.compile("(\\*\\.)?[A-Za-z0-9_]([A-Za-z0-9_-]*)(\\.[A-Za-z0-9_][A-Za-z0-9_-]*)*\\.?");
  private static final int MAX_LENGTH = 253;

  private HostName() {}

  /** The bytes of an IP address; empty when {@code host} is a name. */
  static Optional<byte[]> address(String host) {
    if (!IPV4.matcher(host).matches() && host.indexOf(':') < 0) {
      return Optional.empty();
    }
    // The JDK would read 0177 as decimal, but other programs read it as octal.
    if (host.indexOf(':') < 0 && LONG_NUMBER.matcher(host).find()) {
      throw noAddress(host, null);
    }
    try {
      return Optional.of(InetAddress.ofLiteral(host).getAddress());
    } catch (IllegalArgumentException e) {
      throw noAddress(host, e);
    }
  }

  private static IllegalArgumentException noAddress(String host, @Nullable Throwable cause) {
    return new IllegalArgumentException("\"" + host + "\" is not a valid IP address", cause);
  }

  /**
   * Whether {@code host} has an underscore or a trailing dot, and matches one of a certificate's
   * {@code names}. Such names resolve, but the JDK never matches them to a certificate.
   */
  static boolean isUnusualAndNamedBy(String host, List<String> names) {
    if (host.indexOf('_') < 0 && !host.endsWith(".")) {
      return false;
    }
    String wanted = canonical(host);
    int dot = wanted.indexOf('.');
    // A wildcard matches one label, and must be followed by at least two more.
    String wildcard =
        dot > 0 && dot < wanted.lastIndexOf('.') ? "*" + wanted.substring(dot) : wanted;
    return names.stream()
        .map(HostName::canonical)
        .anyMatch(name -> name.equals(wanted) || name.equals(wildcard));
  }

  private static String canonical(String name) {
    return name.substring(0, name.length() - (name.endsWith(".") ? 1 : 0)).toLowerCase(Locale.ROOT);
  }

  /** Returns {@code host} if it is a syntactically valid host name. */
  static String check(String host) {
    if (host.length() > MAX_LENGTH || !NAME.matcher(host).matches()) {
      throw new IllegalArgumentException(
          "\"" + host + "\" is neither a host name nor an IP address");
    }
    return host;
  }
}
