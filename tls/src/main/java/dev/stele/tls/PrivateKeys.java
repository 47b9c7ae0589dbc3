// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import java.io.IOException;
import java.math.BigInteger;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.NoSuchAlgorithmException;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.MGF1ParameterSpec;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.PSSParameterSpec;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;

/**
 * Decodes private keys with only the JDK, because every client needs this. The JDK reads only PKCS
 * #8, which is the older PKCS #1 or SEC 1 structure preceded by an algorithm identifier (RFC 5208,
 * section 5), so this class wraps those two formats in PKCS #8.
 */
final class PrivateKeys {
  /** The key types that TLS can sign with. */
  private static final List<String> ALGORITHMS = List.of("EC", "RSA", "EdDSA", "RSASSA-PSS");

  private static final byte[] VERSION_0 = Der.integer(BigInteger.ZERO);

  /** The object identifier rsaEncryption and its NULL parameter. */
  private static final byte[] RSA = HexFormat.of().parseHex("06092a864886f70d0101010500");

  private static final byte[] EC_PUBLIC_KEY = Der.objectId("1.2.840.10045.2.1");

  private static final int EC_PARAMETERS = 0xa0;

  /** The largest RSA key takes 10 KiB. The JDK needs quadratic time for some damaged input. */
  static final int MAX_BYTES = 16 << 10;

  private PrivateKeys() {}

  /** Empty if the key is damaged or of a type that TLS cannot use. */
  static Optional<PrivateKey> pkcs8(byte[] der) {
    if (der.length > MAX_BYTES) {
      return Optional.empty();
    }
    for (String algorithm : ALGORITHMS) {
      try {
        return Optional.of(
            KeyFactory.getInstance(algorithm).generatePrivate(new PKCS8EncodedKeySpec(der)));
      } catch (InvalidKeySpecException | NoSuchAlgorithmException anotherType) {
        // Try the next algorithm.
      }
    }
    return Optional.empty();
  }

  /** An {@code RSA PRIVATE KEY} (RFC 8017, A.1.2). */
  static Optional<PrivateKey> pkcs1(byte[] der) {
    return pkcs8(Der.sequence(VERSION_0, Der.sequence(RSA), Der.octets(der)));
  }

  /** An {@code EC PRIVATE KEY} (RFC 5915, section 3), whose third field names its curve. */
  static Optional<PrivateKey> sec1(byte[] der) {
    try {
      for (DerElement field : DerElement.first(der).children()) {
        if (field.tag == EC_PARAMETERS) {
          byte[] algorithm = Der.sequence(EC_PUBLIC_KEY, field.content);
          return pkcs8(Der.sequence(VERSION_0, algorithm, Der.octets(der)));
        }
      }
    } catch (IOException malformed) {
      // Reported like any other damage.
    }
    return Optional.empty();
  }

  /**
   * Whether the two keys form a key pair.
   *
   * @throws GeneralSecurityException if the JDK cannot sign with {@code key}
   */
  static boolean isPair(PublicKey certified, PrivateKey key) throws GeneralSecurityException {
    byte[] text = new byte[32];
    Signature signature = signature(key);
    signature.initSign(key);
    signature.update(text);
    byte[] signed = signature.sign();
    try {
      signature.initVerify(certified);
      signature.update(text);
      return signature.verify(signed);
    } catch (GeneralSecurityException anotherType) {
      return false;
    }
  }

  private static Signature signature(PrivateKey key) throws GeneralSecurityException {
    return switch (key.getAlgorithm()) {
      case "EC" -> Signature.getInstance("SHA256withECDSA");
      case "RSA" -> Signature.getInstance("SHA256withRSA");
      case "RSASSA-PSS" -> {
        Signature pss = Signature.getInstance("RSASSA-PSS");
        pss.setParameter(new PSSParameterSpec("SHA-256", "MGF1", MGF1ParameterSpec.SHA256, 32, 1));
        yield pss;
      }
      default -> Signature.getInstance(key.getAlgorithm());
    };
  }
}
