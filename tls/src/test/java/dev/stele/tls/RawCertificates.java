// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import java.io.ByteArrayInputStream;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.SecureRandom;
import java.security.Signature;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.HexFormat;

/** Certificates with arbitrary extensions, from a CA whose bytes depend only on a seed. */
final class RawCertificates {
  static final Instant NOW = Instant.parse("2026-01-01T00:00:00Z");

  private static final byte[] SHA256_WITH_RSA =
      Der.sequence(Der.objectId("1.2.840.113549.1.1.11"), Der.tagged(0x05));

  final KeyPair caKey;
  final KeyPair leafKey;

  RawCertificates(long seed) throws GeneralSecurityException {
    caKey = key("RSA", 1024, seed);
    leafKey = key("EC", 256, seed);
  }

  static KeyPair key(String algorithm, int bits, long seed) throws GeneralSecurityException {
    SecureRandom random = SecureRandom.getInstance("SHA1PRNG");
    random.setSeed(BigInteger.valueOf(seed).toByteArray());
    KeyPairGenerator generator = KeyPairGenerator.getInstance(algorithm);
    generator.initialize(bits, random);
    return generator.generateKeyPair();
  }

  static byte[] text(int type, String text) {
    return Der.implicit(type, text.getBytes(StandardCharsets.US_ASCII));
  }

  static byte[] address(String hex) {
    return Der.implicit(7, HexFormat.of().parseHex(hex));
  }

  static byte[] directory(String commonName) {
    return Der.explicit(4, Der.name(commonName));
  }

  static byte[] subtrees(boolean permitted, byte[]... bases) {
    byte[][] subtrees = new byte[bases.length][];
    for (int i = 0; i < bases.length; i++) {
      subtrees[i] = Der.sequence(bases[i]);
    }
    return Der.explicit(permitted ? 0 : 1, subtrees);
  }

  /** The constraints are not critical, so that the JDK loads the CA even if they are malformed. */
  X509Certificate ca(byte[] constraints) throws GeneralSecurityException {
    return parse(
        sign(
            content(
                Der.name("ca"),
                caKey,
                Der.extension("2.5.29.19", true, Der.sequence(Der.TRUE)),
                Der.extension("2.5.29.30", false, constraints))));
  }

  X509Certificate leaf(byte[] names) throws GeneralSecurityException {
    return parse(sign(leafContent(names)));
  }

  byte[] leafContent(byte[] names) {
    return content(
        Der.name("alice"),
        leafKey,
        Der.extension("2.5.29.15", true, Der.bits(7, 0x80)),
        Der.extension("2.5.29.37", false, Der.sequence(Der.objectId("1.3.6.1.5.5.7.3.2"))),
        Der.extension("2.5.29.17", false, names));
  }

  static byte[] content(byte[] subject, KeyPair key, byte[]... extensions) {
    return Der.sequence(
        Der.explicit(0, Der.integer(BigInteger.TWO)),
        Der.integer(BigInteger.ONE),
        SHA256_WITH_RSA,
        Der.name("ca"),
        Der.sequence(Der.time(Instant.EPOCH), Der.time(Instant.parse("9999-01-01T00:00:00Z"))),
        subject,
        key.getPublic().getEncoded(),
        Der.explicit(3, Der.sequence(extensions)));
  }

  byte[] sign(byte[] content) throws GeneralSecurityException {
    Signature signature = Signature.getInstance("SHA256withRSA");
    signature.initSign(caKey.getPrivate());
    signature.update(content);
    return Der.sequence(content, SHA256_WITH_RSA, Der.bits(0, signature.sign()));
  }

  /** Parses as the JDK's TLS does. */
  static X509Certificate parse(byte[] der) throws CertificateException {
    return (X509Certificate)
        CertificateFactory.getInstance("X.509").generateCertificate(new ByteArrayInputStream(der));
  }
}
