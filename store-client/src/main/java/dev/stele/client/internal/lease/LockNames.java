// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.lease;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.Objects;
import java.util.regex.Pattern;

/**
 * Maps lock names to lease names. Never change the result: clients of two releases would then hold
 * the same lock at once.
 */
public final class LockNames {
  private static final int MAX_BYTES = 480;
  private static final int SUFFIX_BYTES = 65;
  private static final Pattern SUFFIX = Pattern.compile("~[0-9a-f]{64}\\z");

  private LockNames() {}

  /** See {@link dev.stele.client.FencedLock#leaseName}. */
  public static String leaseName(String name) {
    return leaseName(name, MAX_BYTES);
  }

  /** The same mapping, to names that leave room for a suffix. */
  static String leaseName(String name, int maxBytes) {
    if (Objects.requireNonNull(name, "name").isEmpty()) {
      throw new IllegalArgumentException("the lock name must not be empty");
    }
    boolean valid = readable(name, maxBytes).equals(name) && !name.endsWith("/");
    return valid && !SUFFIX.matcher(name).find()
        ? name
        : readable(name, maxBytes - SUFFIX_BYTES) + "~" + hash(name);
  }

  /**
   * The start of the name, with {@code _} for each character that a key cannot have there. A valid
   * prefix stays, because tenants and permissions depend on it.
   */
  private static String readable(String name, int maxBytes) {
    StringBuilder text = new StringBuilder();
    int bytes = 0;
    int previous = '/';
    while (text.length() < name.length()) {
      int next = name.codePointAt(text.length());
      if (Character.isISOControl(next)
          || Character.getType(next) == Character.SURROGATE
          || (next == '/' && previous == '/')) {
        next = '_';
      }
      bytes += next < 0x80 ? 1 : next < 0x800 ? 2 : next < 0x10000 ? 3 : 4;
      if (bytes > maxBytes) {
        break;
      }
      text.appendCodePoint(next);
      previous = next;
    }
    return text.toString();
  }

  /** Hashes the UTF-16 code units, since a charset would replace unpaired surrogates. */
  private static String hash(String name) {
    ByteBuffer units = ByteBuffer.allocate(name.length() * Character.BYTES);
    units.asCharBuffer().put(name);
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(units.array()));
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every JDK has SHA-256", e);
    }
  }
}
