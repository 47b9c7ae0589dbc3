// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Random;

/**
 * Damages one element of a DER structure. The lengths around it stay right, so parsers reach it.
 */
final class DerMutator {
  private static final byte[] HUGE_LENGTH = {(byte) 0x84, 0x7f, -1, -1, -1};

  private final Random random;

  DerMutator(Random random) {
    this.random = random;
  }

  byte[] mutate(byte[] der) {
    try {
      return mutate(DerElement.first(der));
    } catch (IOException notDer) {
      return damage(der);
    }
  }

  private byte[] mutate(DerElement element) {
    List<DerElement> children = children(element);
    if (!children.isEmpty() && random.nextInt(8) > 0) {
      int chosen = random.nextInt(children.size());
      byte[][] parts = new byte[children.size()][];
      for (int i = 0; i < parts.length; i++) {
        DerElement child = children.get(i);
        parts[i] = i == chosen ? mutate(child) : Der.tagged(child.tag, child.content);
      }
      return Der.tagged(element.tag, parts);
    }
    byte[] whole = Der.tagged(element.tag, element.content);
    return switch (random.nextInt(12)) {
      case 0 -> new byte[0];
      case 1 -> join(whole, whole);
      case 2 -> Der.tagged(element.tag ^ (1 << random.nextInt(8)), element.content);
      case 3 -> Der.tagged(element.tag);
      case 4 -> indefinite(element.tag, element.content);
      case 5 -> join(new byte[] {whole[0]}, HUGE_LENGTH, element.content);
      case 6 -> Der.tagged(element.tag, element.content, element.content);
      case 7 -> damage(whole);
      default -> Der.tagged(element.tag, damage(element.content));
    };
  }

  private static List<DerElement> children(DerElement element) {
    try {
      return element.children();
    } catch (IOException primitive) {
      return List.of();
    }
  }

  /** Changes, inserts or cuts off bytes, with no regard for the structure. */
  byte[] damage(byte[] bytes) {
    int at = random.nextInt(bytes.length + 1);
    byte[] before = Arrays.copyOf(bytes, at);
    byte[] other = {(byte) random.nextInt()};
    return switch (at == bytes.length ? 0 : random.nextInt(4)) {
      case 0 -> join(before, other, Arrays.copyOfRange(bytes, at, bytes.length));
      case 1 -> before;
      default -> join(before, other, Arrays.copyOfRange(bytes, at + 1, bytes.length));
    };
  }

  /** BER's other form of length, which DER forbids and the JDK accepts in places. */
  static byte[] indefinite(int tag, byte[] content) {
    return join(new byte[] {(byte) tag, (byte) 0x80}, content, new byte[2]);
  }

  static byte[] join(byte[]... parts) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    Arrays.stream(parts).forEach(out::writeBytes);
    return out.toByteArray();
  }
}
