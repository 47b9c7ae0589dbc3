// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.text;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KindNames;
import java.io.ByteArrayOutputStream;
import java.util.HexFormat;
import java.util.Optional;

/**
 * Translates keys and prefixes. An etcd key has three forms: {@code /app/host}, {@code
 * etcd:/app/host}, and the stored {@code stele-etcd/=/=app/=host}. No kind is empty or has a colon,
 * so the first two never name another fact.
 *
 * <p>After {@code etcd:}, {@code \xNN} is a byte up to 0x21, from 0x7e on, or a backslash. Other
 * text, such as systemd's {@code \x2d}, stands for itself.
 */
public final class KeyText {
  /** Marks an etcd key. Alone, it is the prefix of all of them. */
  public static final String ETCD = "etcd:";

  /** The stored prefix of all etcd keys. */
  public static final String STORED_ETCD = KindNames.ETCD + "/=";

  private KeyText() {}

  /** Whether {@code given} is an etcd key or prefix that {@link #stored} translates. */
  public static boolean isEtcd(String given) {
    return given.startsWith("/") || given.startsWith(ETCD);
  }

  /** The stored form of a key or prefix in any form. Does not check that it is valid. */
  public static String stored(String given) {
    if (given.startsWith(ETCD)) {
      return EtcdKeys.encode(unescape(given.substring(ETCD.length()))).toString();
    }
    return given.startsWith("/") ? storedEtcd(given) : given;
  }

  /** The stored form of exactly this etcd key or prefix. */
  public static String storedEtcd(String etcdKey) {
    return EtcdKeys.encode(Bytes.utf8(etcdKey)).toString();
  }

  /** A printable form that {@link #stored} reverses: {@code etcd:KEY}, or else the key itself. */
  public static String shown(String stored) {
    return etcdKey(stored).map(key -> ETCD + escape(key)).orElse(stored);
  }

  /** The etcd key or prefix that {@code stored} encodes, if any. */
  public static Optional<Bytes> etcdKey(String stored) {
    return stored.equals(STORED_ETCD)
        ? Optional.of(Bytes.EMPTY)
        : EtcdKeys.tryDecode(Key.trusted(Bytes.utf8(stored)));
  }

  private static Bytes unescape(String text) {
    byte[] in = text.getBytes(UTF_8);
    ByteArrayOutputStream out = new ByteArrayOutputStream(in.length);
    int at = 0;
    while (at < in.length) {
      int escaped = escapeAt(in, at);
      out.write(escaped < 0 ? in[at] : escaped);
      at += escaped < 0 ? 1 : 4;
    }
    return Bytes.wrap(out.toByteArray());
  }

  /** The byte of the escape that starts at this index, or -1. */
  private static int escapeAt(byte[] in, int at) {
    if (at + 3 >= in.length || in[at] != '\\' || in[at + 1] != 'x') {
      return -1;
    }
    String digits = "0123456789abcdef";
    int value = (digits.indexOf(in[at + 2]) << 4) | digits.indexOf(in[at + 3]);
    return value >= 0 && (value <= '!' || value >= '~' || value == '\\') ? value : -1;
  }

  private static String escape(Bytes key) {
    byte[] in = key.unsafeArray();
    StringBuilder out = new StringBuilder();
    int at = 0;
    while (at < in.length) {
      int point = new String(in, at, Math.min(4, in.length - at), UTF_8).codePointAt(0);
      if (isVisible(point) && escapeAt(in, at) < 0) {
        out.appendCodePoint(point);
        at += Character.toString(point).getBytes(UTF_8).length;
      } else {
        out.append("\\x").append(HexFormat.of().toHexDigits(in[at++]));
      }
    }
    return out.toString();
  }

  /** Malformed UTF-8 decodes to U+FFFD. */
  private static boolean isVisible(int point) {
    return point != 0xfffd
        && !Character.isISOControl(point)
        && Character.getType(point) != Character.FORMAT
        && (point == ' ' || !Character.isSpaceChar(point));
  }
}
