// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import java.io.ByteArrayOutputStream;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Arrays;
import java.util.Locale;

/** Encodes the few ASN.1 DER types (X.690) that certificates and keys need. */
final class Der {
  static final byte[] TRUE = {0x01, 0x01, (byte) 0xff};
  static final byte[] ECDSA_WITH_SHA256 = sequence(objectId("1.2.840.10045.4.3.2"));

  private static final DateTimeFormatter UTC_TIME =
      DateTimeFormatter.ofPattern("yyMMddHHmmss'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);
  private static final DateTimeFormatter GENERALIZED_TIME =
      DateTimeFormatter.ofPattern("yyyyMMddHHmmss'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);
  private static final int FIRST_GENERALIZED_YEAR = 2050;

  private Der() {}

  static byte[] tagged(int tag, byte[]... parts) {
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
   * @param unused the number of unused trailing bits
   */
  static byte[] bits(int unused, int bits) {
    return bits(unused, new byte[] {(byte) bits});
  }

  static byte[] bits(int unused, byte[] bits) {
    return tagged(0x03, new byte[] {(byte) unused}, bits);
  }

  static byte[] explicit(int number, byte[]... content) {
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
