// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Header fields as HTTP/2 sends them (HPACK, RFC 7541), without a dynamic table: this client
 * forbids its peers to use one, and uses none itself. Not thread-safe.
 */
final class HeaderBlock {
  /** Of the static table: the fields that a gRPC request needs. */
  private static final int POST = 3;

  private static final int HTTP = 6;
  private static final int HTTPS = 7;
  private static final int AUTHORIZATION = 23;
  private static final int PATH = 4;
  private static final int AUTHORITY = 1;
  private static final int CONTENT_TYPE = 31;
  private static final int USER_AGENT = 58;

  /** Of the static table: {@code :status} with these values. */
  private static final int STATUS = 8;

  private static final List<String> STATUSES =
      List.of("200", "204", "206", "304", "400", "404", "500");

  private static final int STATIC_ENTRIES = 61;
  private static final String BINARY = "-bin";

  private HeaderBlock() {}

  /** Writes the header of a gRPC request. */
  static byte[] request(
      boolean encrypted,
      String authority,
      String path,
      long timeoutMillis,
      @Nullable String authorization) {
    ByteArrayOutputStream block = new ByteArrayOutputStream(128);
    block.write(0x80 | POST);
    block.write(0x80 | (encrypted ? HTTPS : HTTP));
    write(block, PATH, path);
    write(block, AUTHORITY, authority);
    write(block, CONTENT_TYPE, "application/grpc");
    write(block, USER_AGENT, "stele-java");
    write(block, "te", "trailers");
    write(block, "grpc-timeout", timeoutMillis + "m");
    if (authorization != null) {
      write(block, AUTHORIZATION, authorization);
    }
    return block.toByteArray();
  }

  private static void write(ByteArrayOutputStream block, int name, String value) {
    writeNumber(block, 4, name);
    write(block, value);
  }

  private static void write(ByteArrayOutputStream block, String name, String value) {
    block.write(0);
    write(block, name);
    write(block, value);
  }

  static byte[] ascii(String text) {
    return text.getBytes(StandardCharsets.US_ASCII);
  }

  private static void write(ByteArrayOutputStream block, String text) {
    byte[] bytes = ascii(text);
    writeNumber(block, 7, bytes.length);
    block.write(bytes, 0, bytes.length);
  }

  /** Writes a number into the last {@code bits} of an octet, and into further ones if it has to. */
  private static void writeNumber(ByteArrayOutputStream block, int bits, int number) {
    int most = (1 << bits) - 1;
    if (number < most) {
      block.write(number);
      return;
    }
    block.write(most);
    int left = number - most;
    while (left >= 0x80) {
      block.write(0x80 | (left & 0x7f));
      left >>>= 7;
    }
    block.write(left);
  }

  /**
   * Reads a block.
   *
   * @return names and values in turn, as {@code io.grpc.InternalMetadata} takes them: the values of
   *     binary fields are decoded
   * @throws IOException if this is not a header block
   */
  static List<byte[]> read(byte[] block) throws IOException {
    try {
      return new Reader(block).fields();
    } catch (IndexOutOfBoundsException | IllegalArgumentException broken) {
      throw new IOException("malformed HTTP/2 header block", broken);
    }
  }

  /** A place in a block. */
  private static final class Reader {
    private final byte[] block;
    private int at;

    Reader(byte[] block) {
      this.block = block;
    }

    List<byte[]> fields() {
      List<byte[]> fields = new ArrayList<>();
      while (at < block.length) {
        int first = block[at];
        if ((first & 0x80) != 0) {
          int entry = number(7);
          if (isStatus(entry)) {
            fields.add(ascii(":status"));
            fields.add(ascii(STATUSES.get(entry - STATUS)));
          }
        } else if ((first & 0xe0) == 0x20) {
          // The size of the dynamic table, which stays empty.
          number(5);
        } else {
          int entry = number((first & 0x40) != 0 ? 6 : 4);
          byte[] name = entry == 0 ? text() : name(entry);
          byte[] value = text();
          boolean binary = new String(name, StandardCharsets.US_ASCII).endsWith(BINARY);
          fields.add(name);
          fields.add(binary ? Base64.getDecoder().decode(value) : value);
        }
      }
      return fields;
    }

    private static boolean isStatus(int entry) {
      if (entry < 1 || entry > STATIC_ENTRIES) {
        throw new IllegalArgumentException("entry " + entry + " of the header table");
      }
      return entry >= STATUS && entry < STATUS + STATUSES.size();
    }

    /** Nobody looks at the other names of the static table. */
    private static byte[] name(int entry) {
      String known = entry == CONTENT_TYPE ? "content-type" : "static-" + entry;
      return ascii(isStatus(entry) ? ":status" : known);
    }

    private int number(int bits) {
      int most = (1 << bits) - 1;
      int number = block[at++] & most;
      if (number < most) {
        return number;
      }
      int shift = 0;
      int next;
      do {
        next = block[at++];
        if (shift > 21) {
          throw new IllegalArgumentException("a header integer is too large");
        }
        number += (next & 0x7f) << shift;
        shift += 7;
      } while ((next & 0x80) != 0);
      return number;
    }

    private byte[] text() {
      boolean compressed = (block[at] & 0x80) != 0;
      int length = number(7);
      int from = at;
      at = Math.addExact(at, length);
      if (at > block.length) {
        throw new IllegalArgumentException("a header string exceeds its block");
      }
      return compressed ? Huffman.decode(block, from, at) : Arrays.copyOfRange(block, from, at);
    }
  }

  /**
   * The code of RFC 7541, appendix B. Among codes of the same length, and from one length to the
   * next, each is the one before plus one. So the lengths tell them all.
   */
  static final class Huffman {
    private static final int SHORTEST = 5;
    private static final int LONGEST = 30;

    /** How long the code of each octet is: A for 5 bits, B for 6, and so on. */
    private static final String LENGTHS =
        "ISXXXXXXXTZXXZXXXXXXXXZXXXXXXXXXBFFHIBDGFFDGDBBBAAABBBBBBBCDKBHFIBCCCCCCCCCCCCCCCCCCCCCCDCDIOIJB"
            + "KABABABBBACCBBBABCBAABCCCCCKGJIXPRPPRRRSRSSSSSTSTTRSTSSSSQRSRSSTRQPRRSSQSRRTQRSSQQRQSRSSPRRRSRRSV"
            + "VPORSRUVVVWWVTUOQVWWVWTQQVVXWWWPTPQRQQSRRUUTTVSVWVVWWWWWXWWWWWV";

    /** Octets in the order of their codes. */
    private static final byte[] OCTETS = new byte[LENGTHS.length()];

    /** The first code of each length, and where its octet is. */
    private static final int[] FIRST = new int[LONGEST + 1];

    private static final int[] START = new int[LONGEST + 2];

    static {
      int code = 0;
      int known = 0;
      for (int length = SHORTEST; length <= LONGEST; length++) {
        code <<= 1;
        FIRST[length] = code;
        START[length] = known;
        for (int octet = 0; octet < LENGTHS.length(); octet++) {
          if (LENGTHS.charAt(octet) - 'A' + SHORTEST == length) {
            OCTETS[known++] = (byte) octet;
            code++;
          }
        }
      }
      START[LONGEST + 1] = known;
    }

    private Huffman() {}

    static byte[] decode(byte[] from, int begin, int end) {
      ByteArrayOutputStream decoded = new ByteArrayOutputStream(2 * (end - begin));
      int code = 0;
      int length = 0;
      for (int bit = 8 * begin; bit < 8 * end; bit++) {
        code = code << 1 | (from[bit / 8] >> (7 - bit % 8) & 1);
        length++;
        if (length > LONGEST) {
          throw new IllegalArgumentException("invalid Huffman code");
        }
        int place = START[length] + code - FIRST[length];
        if (length >= SHORTEST && place < START[length + 1]) {
          decoded.write(OCTETS[place]);
          code = 0;
          length = 0;
        }
      }
      // What is left of the last octet is filled with ones.
      return decoded.toByteArray();
    }
  }
}
