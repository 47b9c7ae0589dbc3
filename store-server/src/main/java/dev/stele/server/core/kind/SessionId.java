// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.kind;

import java.util.HexFormat;

/** The id of a session: 128 random bits that the client drew. Ordered like its bytes, unsigned. */
public record SessionId(long high, long low) implements Comparable<SessionId> {
  /** The number of bytes in an id. */
  public static final int BYTES = 16;

  @Override
  public int compareTo(SessionId other) {
    int byHigh = Long.compareUnsigned(high, other.high);
    return byHigh != 0 ? byHigh : Long.compareUnsigned(low, other.low);
  }

  /** 32 hexadecimal digits. */
  @Override
  public String toString() {
    return HexFormat.of().toHexDigits(high) + HexFormat.of().toHexDigits(low);
  }
}
