// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.Arrays;

/**
 * The position of the next page. It is valid only for the same query, and pins the revision of the
 * first page.
 */
public final class PageToken {
  private final byte[] bytes;
  private final long revision;

  private PageToken(byte[] bytes, long revision) {
    this.bytes = bytes.clone();
    this.revision = revision;
  }

  /** Recreates a token from its {@link #bytes} and {@link #revision}. */
  public static PageToken of(byte[] bytes, long revision) {
    return new PageToken(bytes, revision);
  }

  /** A copy of the server's part of the token, which is opaque to clients. */
  public byte[] bytes() {
    return bytes.clone();
  }

  /** The revision that all pages share. */
  public long revision() {
    return revision;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof PageToken that
        && revision == that.revision
        && Arrays.equals(bytes, that.bytes);
  }

  @Override
  public int hashCode() {
    return Arrays.hashCode(bytes);
  }

  @Override
  public String toString() {
    return "PageToken[revision=" + revision + "]";
  }
}
