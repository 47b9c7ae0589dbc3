// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.security.cert.CertificateParsingException;
import java.security.cert.X509CertSelector;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Checks the name constraints of a trusted CA (RFC 5280, 4.2.1.10), which the JDK's validator
 * ignores. Only the JDK parses the checked certificate. Its matcher compares only directory names:
 * it would take a common name for a host, permit no subdomain of a URI's host, and let a wildcard
 * cover an excluded host.
 */
final class NameConstraints {
  private static final String CONSTRAINTS = "2.5.29.30";
  private static final String ALTERNATIVE_NAMES = "2.5.29.17";
  private static final byte[] NO_NAMES = Der.octets(Der.sequence());
  private static final int PERMITTED = 0xa0;
  private static final int EMAIL = 1;
  private static final int DNS = 2;
  private static final int DIRECTORY = 4;
  private static final int URI_NAME = 6;
  private static final int ADDRESS = 7;

  /** The DER tag of each type of name. */
  private static final int[] TAGS = {0xa0, 0x81, 0x82, 0xa3, 0xa4, 0xa5, 0x86, 0x87, 0x88};

  private final X509Certificate certificate;
  private final boolean isCritical;
  private final boolean isPermitted;
  private final List<DerElement> bases = new ArrayList<>();

  private NameConstraints(X509Certificate ca, DerElement subtrees, X509Certificate certificate)
      throws IOException {
    this.certificate = certificate;
    isCritical = ca.getCriticalExtensionOIDs().contains(CONSTRAINTS);
    isPermitted = subtrees.tag == PERMITTED;
    for (DerElement subtree : subtrees.children()) {
      bases.add(DerElement.first(subtree.content));
    }
  }

  static boolean arePresent(X509Certificate ca) {
    return ca.getExtensionValue(CONSTRAINTS) != null;
  }

  /** A name in {@code certificate} that {@code ca} may not certify, for an error message. */
  static Optional<String> violation(X509Certificate ca, X509Certificate certificate) {
    if (!arePresent(ca)) {
      return Optional.empty();
    }
    try {
      byte[] extension = DerElement.first(ca.getExtensionValue(CONSTRAINTS)).content;
      for (DerElement subtrees : DerElement.first(extension).children()) {
        Optional<String> name = new NameConstraints(ca, subtrees, certificate).violation();
        if (name.isPresent()) {
          return name;
        }
      }
      return Optional.empty();
    } catch (IOException | CertificateParsingException | RuntimeException malformed) {
      // The JDK reports some malformed names with unchecked exceptions.
      return Optional.of("a name that cannot be compared with them");
    }
  }

  private Optional<String> violation() throws IOException, CertificateParsingException {
    List<String> directories = new ArrayList<>();
    for (List<?> name : alternativeNames()) {
      int type = (Integer) name.get(0);
      String text = String.valueOf(name.get(1));
      if (type == DIRECTORY) {
        if (text.isEmpty() && !bases(DIRECTORY).isEmpty()) {
          throw new IOException("empty directory name");
        }
        directories.add(text);
      } else if (!allows(type, text.toLowerCase(Locale.ROOT))) {
        return Optional.of(text.toLowerCase(Locale.ROOT));
      }
    }
    directories.add(certificate.getSubjectX500Principal().getName());
    return allowsDirectories() ? Optional.empty() : Optional.of(String.join(" or ", directories));
  }

  private Collection<List<?>> alternativeNames() throws IOException, CertificateParsingException {
    byte[] extension = certificate.getExtensionValue(ALTERNATIVE_NAMES);
    if (extension == null || Arrays.equals(extension, NO_NAMES)) {
      return List.of();
    }
    // Null means that the JDK has skipped a malformed extension.
    return Optional.ofNullable(certificate.getSubjectAlternativeNames())
        .orElseThrow(() -> new IOException("malformed alternative names"));
  }

  private List<byte[]> bases(int type) {
    return bases.stream().filter(base -> base.tag == TAGS[type]).map(base -> base.content).toList();
  }

  private boolean allows(int type, String name) throws IOException {
    List<byte[]> ofType = bases(type);
    if (ofType.isEmpty()) {
      return true;
    }
    if (type == ADDRESS) {
      // An IPv4-mapped address counts as IPv4, as it does in host name verification.
      byte[] address = HostName.address(name).orElseThrow(() -> new IOException("not an address"));
      return ofType.stream().anyMatch(base -> isInNetwork(address, base)) == isPermitted;
    }
    if (type == DNS || type == URI_NAME || type == EMAIL) {
      return ofType.stream().anyMatch(base -> matches(type, name, base)) == isPermitted;
    }
    if (isCritical) {
      throw new IOException("unsupported type of name");
    }
    return true;
  }

  private boolean allowsDirectories() throws IOException {
    List<byte[]> names = bases(DIRECTORY);
    byte[][] subtrees = new byte[names.size()][];
    for (int i = 0; i < subtrees.length; i++) {
      if (names.get(i).length == 0) {
        throw new IOException("no directory name, which the JDK would match with every name");
      }
      subtrees[i] = Der.sequence(Der.explicit(DIRECTORY, names.get(i)));
    }
    X509CertSelector selector = new X509CertSelector();
    if (subtrees.length > 0) {
      selector.setNameConstraints(Der.sequence(Der.explicit(isPermitted ? 0 : 1, subtrees)));
    }
    return selector.match(certificate);
  }

  private boolean matches(int type, String name, byte[] ascii) {
    String base = new String(ascii, StandardCharsets.US_ASCII).toLowerCase(Locale.ROOT);
    return switch (type) {
      case DNS ->
          isInDomain(name, base) || (!isPermitted && name.equals(base.replaceFirst("^[^.]+", "*")));
      case URI_NAME -> isInDomain(host(name), base);
      default -> name.equals(base) || isInDomain(name.substring(name.lastIndexOf('@') + 1), base);
    };
  }

  /** {@link URI#getHost} is null for a name with an underscore. */
  private static String host(String uri) {
    String authority = URI.create(uri).getAuthority();
    if (authority == null) {
      throw new IllegalArgumentException("no host");
    }
    return authority.replaceAll("^.*@|:[0-9]*$", "");
  }

  private static boolean isInDomain(String host, String domain) {
    String relative = host.replaceFirst("\\.$", "");
    return domain.isEmpty()
        || relative.equals(domain)
        || relative.endsWith(domain.startsWith(".") ? domain : "." + domain);
  }

  /** A network is an address followed by its mask. */
  private static boolean isInNetwork(byte[] address, byte[] network) {
    return network.length == 2 * address.length
        && IntStream.range(0, address.length)
            .allMatch(i -> ((address[i] ^ network[i]) & network[address.length + i]) == 0);
  }
}
