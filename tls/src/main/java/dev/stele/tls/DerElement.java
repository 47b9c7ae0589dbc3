// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Reads DER (X.690) from the operator's own files, where the JDK has no API. Never give it a peer's
 * certificate: if two parsers read that differently, one checks a name and the other uses another.
 */
final class DerElement {
  private static final int LONG_LENGTH = 0x80;

  final int tag;
  final byte[] content;

  private DerElement(ByteBuffer der) throws IOException {
    tag = nextByte(der);
    long length = nextByte(der);
    if (length == LONG_LENGTH) {
      throw new IOException("indefinite length");
    }
    if (length > LONG_LENGTH) {
      long bytes = length - LONG_LENGTH;
      for (length = 0; bytes > 0 && length <= der.remaining(); bytes--) {
        length = length << 8 | nextByte(der);
      }
    }
    if (length > der.remaining()) {
      throw new IOException("truncated content");
    }
    content = new byte[(int) length];
    der.get(content);
  }

  private static int nextByte(ByteBuffer der) throws IOException {
    if (!der.hasRemaining()) {
      throw new IOException("truncated header");
    }
    return der.get() & 0xff;
  }

  static DerElement first(byte[] der) throws IOException {
    return new DerElement(ByteBuffer.wrap(der));
  }

  List<DerElement> children() throws IOException {
    List<DerElement> children = new ArrayList<>();
    ByteBuffer der = ByteBuffer.wrap(content);
    while (der.hasRemaining()) {
      children.add(new DerElement(der));
    }
    return children;
  }
}
