// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.MessageDigest;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.Signature;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.ECGenParameterSpec;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * Makes certificates of one authority (X.509 version 3, RFC 5280), with keys on the curve P-256.
 *
 * @param certificate the authority's own
 * @param key the authority's own
 */
public record CertificateIssuer(X509Certificate certificate, PrivateKey key) {
  /** Certificates are valid a little earlier, for machines whose clocks are behind. */
  static final Duration CLOCK_DIFFERENCE = Duration.ofHours(1);

  private static final String SCHEME = "spiffe://";
  private static final SecureRandom RANDOM = new SecureRandom();
  private static final int SERIAL_BYTES = 16;
  private static final int AUTHORITY_ID_BYTES = 4;

  /**
   * The authority whose certificate and key are in these files.
   *
   * @throws CertificateProblem when they are not those of an authority that {@link #create} made
   */
  public static CertificateIssuer read(Path certificate, Path key) throws CertificateProblem {
    X509Certificate own = PemFiles.certificates(certificate).get(0);
    CertificateIssuer issuer = new CertificateIssuer(own, PemFiles.key(key));
    if (own.getBasicConstraints() < 0 || issuer.cluster().isEmpty()) {
      throw new CertificateProblem(
          certificate
              + " is not from 'stele cert ca'. Issue certificates with your CA's own tools");
    }
    TlsContext.requirePair(own, certificate, issuer.key(), key);
    return issuer;
  }

  /** The cluster whose authority it is; empty for one that was made by other means. */
  public Optional<String> cluster() {
    return CertificateName.of(certificate)
        .map(CertificateName::uri)
        .filter(uri -> uri.startsWith(SCHEME) && uri.indexOf('/', SCHEME.length()) < 0)
        .map(uri -> uri.substring(SCHEME.length()));
  }

  /** A new certificate and its key. */
  public record Issued(X509Certificate certificate, PrivateKey key) {}

  /** What a certificate may be used for. */
  private enum Use {
    AUTHORITY,
    /** Nodes are called, and call each other. */
    NODE,
    CLIENT
  }

  /** A new authority for {@code cluster}. */
  public static CertificateIssuer create(String cluster, Instant now, Duration life) {
    CertificateName.check(cluster);
    byte[] id = new byte[AUTHORITY_ID_BYTES];
    RANDOM.nextBytes(id);
    // Each has a name of its own, so that a chain fits one authority while two are in use.
    byte[] name = Der.name(cluster + " CA " + HexFormat.of().formatHex(id));
    KeyPair pair = newKey();
    byte[] content =
        content(
            name,
            name,
            pair.getPublic(),
            pair.getPublic(),
            now,
            life,
            Use.AUTHORITY,
            List.of(Der.uri(SCHEME + cluster)));
    return new CertificateIssuer(signed(content, pair.getPrivate()), pair.getPrivate());
  }

  /**
   * A certificate for a node, which is called at {@code hosts} (names or IP addresses).
   *
   * @throws IllegalArgumentException when a name is not one
   */
  public Issued node(CertificateName name, List<String> hosts, Instant now, Duration life) {
    List<byte[]> names = new ArrayList<>();
    hosts.forEach(host -> names.add(Der.host(host)));
    return issue(name, names, now, life, Use.NODE);
  }

  /** A certificate for a client. None outlives its authority's. */
  public Issued client(CertificateName name, Instant now, Duration life) {
    return issue(name, List.of(), now, life, Use.CLIENT);
  }

  private Issued issue(
      CertificateName name, List<byte[]> hosts, Instant now, Duration life, Use use) {
    KeyPair pair = newKey();
    List<byte[]> names = new ArrayList<>(hosts);
    names.add(0, Der.uri(name.uri()));
    Instant end = certificate.getNotAfter().toInstant();
    Duration ownLife = now.plus(life).isAfter(end) ? Duration.between(now, end) : life;
    String shortName = name.uri().substring(name.uri().lastIndexOf('/') + 1);
    byte[] content =
        content(
            certificate.getSubjectX500Principal().getEncoded(),
            Der.name(shortName),
            certificate.getPublicKey(),
            pair.getPublic(),
            now,
            ownLife,
            use,
            names);
    return new Issued(signed(content, key), pair.getPrivate());
  }

  private static KeyPair newKey() {
    try {
      KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
      generator.initialize(new ECGenParameterSpec("secp256r1"), RANDOM);
      return generator.generateKeyPair();
    } catch (GeneralSecurityException e) {
      throw new LinkageError("every JDK has the curve P-256", e);
    }
  }

  private static byte[] content(
      byte[] issuer,
      byte[] subject,
      PublicKey issuersKey,
      PublicKey ownKey,
      Instant now,
      Duration life,
      Use use,
      List<byte[]> names) {
    byte[] serial = new byte[SERIAL_BYTES];
    RANDOM.nextBytes(serial);
    return Der.sequence(
        Der.explicit(0, Der.integer(BigInteger.TWO)),
        Der.integer(new BigInteger(1, serial)),
        Der.ECDSA_WITH_SHA256,
        issuer,
        Der.sequence(Der.time(now.minus(CLOCK_DIFFERENCE)), Der.time(now.plus(life))),
        subject,
        ownKey.getEncoded(),
        Der.explicit(3, extensions(issuersKey, ownKey, use, names)));
  }

  private static byte[] extensions(
      PublicKey issuersKey, PublicKey ownKey, Use use, List<byte[]> names) {
    boolean authority = use == Use.AUTHORITY;
    List<byte[]> all = new ArrayList<>();
    all.add(Der.extension("2.5.29.19", true, authority ? Der.sequence(Der.TRUE) : Der.sequence()));
    // keyCertSign and cRLSign, or digitalSignature.
    all.add(Der.extension("2.5.29.15", true, authority ? Der.bits(1, 0x06) : Der.bits(7, 0x80)));
    all.add(Der.extension("2.5.29.14", false, Der.octets(keyId(ownKey))));
    all.add(Der.extension("2.5.29.35", false, Der.sequence(Der.implicit(0, keyId(issuersKey)))));
    if (!authority) {
      byte[] asClient = Der.objectId("1.3.6.1.5.5.7.3.2");
      all.add(
          Der.extension(
              "2.5.29.37",
              false,
              use == Use.NODE
                  ? Der.sequence(Der.objectId("1.3.6.1.5.5.7.3.1"), asClient)
                  : Der.sequence(asClient)));
    }
    all.add(Der.extension("2.5.29.17", false, Der.sequence(names.toArray(byte[][]::new))));
    return Der.sequence(all.toArray(byte[][]::new));
  }

  private static byte[] keyId(PublicKey key) {
    try {
      byte[] hash = MessageDigest.getInstance("SHA-256").digest(key.getEncoded());
      return Arrays.copyOf(hash, 20);
    } catch (GeneralSecurityException e) {
      throw new LinkageError("every JDK has SHA-256", e);
    }
  }

  private static X509Certificate signed(byte[] content, PrivateKey key) {
    try {
      Signature signature = Signature.getInstance("SHA256withECDSA");
      signature.initSign(key, RANDOM);
      signature.update(content);
      byte[] whole = Der.sequence(content, Der.ECDSA_WITH_SHA256, Der.bits(0, signature.sign()));
      return (X509Certificate)
          CertificateFactory.getInstance("X.509")
              .generateCertificate(new ByteArrayInputStream(whole));
    } catch (GeneralSecurityException e) {
      throw new IllegalArgumentException("cannot sign with the CA key: " + e.getMessage(), e);
    }
  }

  /** The few types of ASN.1's distinguished encoding (X.690) that certificates consist of. */
  private static final class Der {
    static final byte[] TRUE = {0x01, 0x01, (byte) 0xff};
    static final byte[] ECDSA_WITH_SHA256 = sequence(objectId("1.2.840.10045.4.3.2"));

    private static final DateTimeFormatter UTC_TIME =
        DateTimeFormatter.ofPattern("yyMMddHHmmss'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);
    private static final DateTimeFormatter GENERALIZED_TIME =
        DateTimeFormatter.ofPattern("yyyyMMddHHmmss'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);
    private static final int FIRST_GENERALIZED_YEAR = 2050;

    private Der() {}

    private static byte[] tagged(int tag, byte[]... parts) {
      ByteArrayOutputStream out = new ByteArrayOutputStream();
      int length = Arrays.stream(parts).mapToInt(part -> part.length).sum();
      out.write(tag);
      if (length < 0x80) {
        out.write(length);
      } else {
        byte[] bytes = BigInteger.valueOf(length).toByteArray();
        int from = bytes[0] == 0 ? 1 : 0;
        out.write(0x80 | (bytes.length - from));
        out.write(bytes, from, bytes.length - from);
      }
      for (byte[] part : parts) {
        out.writeBytes(part);
      }
      return out.toByteArray();
    }

    static byte[] sequence(byte[]... parts) {
      return tagged(0x30, parts);
    }

    static byte[] integer(BigInteger value) {
      return tagged(0x02, value.toByteArray());
    }

    static byte[] octets(byte[] bytes) {
      return tagged(0x04, bytes);
    }

    /**
     * @param unused bits at the end
     */
    static byte[] bits(int unused, int bits) {
      return bits(unused, new byte[] {(byte) bits});
    }

    static byte[] bits(int unused, byte[] bits) {
      return tagged(0x03, new byte[] {(byte) unused}, bits);
    }

    static byte[] explicit(int number, byte[] content) {
      return tagged(0xa0 | number, content);
    }

    static byte[] implicit(int number, byte[] content) {
      return tagged(0x80 | number, content);
    }

    static byte[] time(Instant at) {
      boolean generalized = at.atZone(ZoneOffset.UTC).getYear() >= FIRST_GENERALIZED_YEAR;
      String text = (generalized ? GENERALIZED_TIME : UTC_TIME).format(at);
      return tagged(generalized ? 0x18 : 0x17, text.getBytes(StandardCharsets.US_ASCII));
    }

    static byte[] objectId(String dotted) {
      long[] arcs = Arrays.stream(dotted.split("\\.")).mapToLong(Long::parseLong).toArray();
      ByteArrayOutputStream out = new ByteArrayOutputStream();
      out.write((int) (arcs[0] * 40 + arcs[1]));
      for (int i = 2; i < arcs.length; i++) {
        for (int shift = 28; shift > 0; shift -= 7) {
          if (arcs[i] >> shift != 0) {
            out.write((int) (arcs[i] >> shift & 0x7f) | 0x80);
          }
        }
        out.write((int) (arcs[i] & 0x7f));
      }
      return tagged(0x06, out.toByteArray());
    }

    static byte[] extension(String id, boolean critical, byte[] value) {
      return critical
          ? sequence(objectId(id), TRUE, octets(value))
          : sequence(objectId(id), octets(value));
    }

    /** A distinguished name that is only a common name. */
    static byte[] name(String common) {
      byte[] text = tagged(0x0c, common.getBytes(StandardCharsets.UTF_8));
      return sequence(tagged(0x31, sequence(objectId("2.5.4.3"), text)));
    }

    static byte[] uri(String uri) {
      return implicit(6, uri.getBytes(StandardCharsets.US_ASCII));
    }

    static byte[] host(String host) {
      return HostName.address(host)
          .map(address -> implicit(7, address))
          .orElseGet(() -> implicit(2, HostName.check(host).getBytes(StandardCharsets.US_ASCII)));
    }
  }
}
