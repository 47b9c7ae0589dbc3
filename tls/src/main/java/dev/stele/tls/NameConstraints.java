// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import java.net.InetAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import javax.security.auth.x500.X500Principal;

/**
 * Checks the name constraints of a trusted CA (RFC 5280, 4.2.1.10). The JDK's matcher would refuse
 * certificates that etcd accepts: it takes a common name for a host name, and permits no subdomain
 * of a URI's host.
 */
final class NameConstraints {
  private static final String CONSTRAINTS = "2.5.29.30";
  private static final String ALTERNATIVE_NAMES = "2.5.29.17";
  private static final int PERMITTED = 0xa0;
  private static final int EMAIL = 0x81;
  private static final int DNS = 0x82;
  private static final int DIRECTORY = 0xa4;
  private static final int URI_NAME = 0x86;
  private static final int ADDRESS = 0x87;
  private static final Set<Integer> SUPPORTED = Set.of(EMAIL, DNS, DIRECTORY, URI_NAME, ADDRESS);

  private NameConstraints() {}

  static boolean arePresent(X509Certificate ca) {
    return ca.getExtensionValue(CONSTRAINTS) != null;
  }

  /** A name in {@code certificate} that {@code ca} may not certify, for an error message. */
  static Optional<String> violation(X509Certificate ca, X509Certificate certificate) {
    try {
      for (Element subtrees : extension(ca, CONSTRAINTS)) {
        boolean isCritical = ca.getCriticalExtensionOIDs().contains(CONSTRAINTS);
        for (Element name : names(certificate)) {
          if ((isCritical || SUPPORTED.contains(name.tag)) && !allows(subtrees, name)) {
            return Optional.of(name.text());
          }
        }
      }
      return Optional.empty();
    } catch (BufferUnderflowException | IllegalArgumentException malformed) {
      return Optional.of("a name that cannot be compared with them");
    }
  }

  private static List<Element> names(X509Certificate certificate) {
    List<Element> names = new ArrayList<>(extension(certificate, ALTERNATIVE_NAMES));
    X500Principal subject = certificate.getSubjectX500Principal();
    if (!subject.getName().isEmpty()) {
      names.add(new Element(DIRECTORY, subject.getEncoded()));
    }
    return names;
  }

  private static boolean allows(Element subtrees, Element name) {
    List<Element> bases =
        subtrees.children().stream()
            .map(tree -> Element.first(tree.content))
            .filter(base -> base.tag == name.tag)
            .toList();
    return subtrees.tag == PERMITTED
        ? bases.isEmpty() || bases.stream().anyMatch(base -> contains(base, name))
        : bases.stream().noneMatch(base -> contains(base, name) || isWildcardFor(name, base));
  }

  private static boolean isWildcardFor(Element name, Element base) {
    return name.tag == DNS && name.text().equals(base.text().replaceFirst("^[^.]+", "*"));
  }

  private static boolean contains(Element base, Element name) {
    String text = name.text();
    return switch (name.tag) {
      case DNS -> isInDomain(text, base.text());
      case URI_NAME -> isInDomain(host(text), base.text());
      case EMAIL ->
          text.equals(base.text())
              || isInDomain(text.substring(text.lastIndexOf('@') + 1), base.text());
      case ADDRESS -> isInNetwork(name.content, base.content);
      case DIRECTORY -> isInDirectory(name, base);
      default -> throw new IllegalArgumentException("unsupported type of name");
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

  private static boolean isInDirectory(Element name, Element base) {
    byte[][] prefix =
        Element.first(name.content).children().stream()
            .limit(Element.first(base.content).children().size())
            .map(part -> Der.tagged(part.tag, part.content))
            .toArray(byte[][]::new);
    return new X500Principal(Der.sequence(prefix)).equals(new X500Principal(base.content));
  }

  private static List<Element> extension(X509Certificate certificate, String id) {
    byte[] octets = certificate.getExtensionValue(id);
    return octets == null ? List.of() : Element.first(Element.first(octets).content).children();
  }

  /** A DER element. */
  private static final class Element {
    final int tag;
    final byte[] content;

    Element(int tag, byte[] content) {
      this.tag = tag;
      this.content = content;
    }

    static Element first(byte[] der) {
      return next(ByteBuffer.wrap(der));
    }

    private static Element next(ByteBuffer der) {
      return new Element(der.duplicate().get() & 0xff, Der.content(der));
    }

    List<Element> children() {
      List<Element> children = new ArrayList<>();
      ByteBuffer der = ByteBuffer.wrap(content);
      while (der.hasRemaining()) {
        children.add(next(der));
      }
      return children;
    }

    String text() {
      try {
        return switch (tag) {
          case ADDRESS -> InetAddress.getByAddress(content).getHostAddress();
          case DIRECTORY -> new X500Principal(content).getName();
          default -> new String(content, StandardCharsets.US_ASCII).toLowerCase(Locale.ROOT);
        };
      } catch (UnknownHostException wrongLength) {
        throw new IllegalArgumentException(wrongLength);
      }
    }
  }
}
