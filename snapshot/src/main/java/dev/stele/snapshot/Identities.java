// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import dev.stele.snapshot.internal.NativeLoader;
import java.io.IOException;
import java.io.InputStream;
import java.io.PushbackInputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The secret keys that decrypt snapshots which were encrypted to their {@link Recipients}. Needs
 * {@code com.exceptionfactory.jagged:jagged-x25519} on the class path. Immutable.
 */
public final class Identities {
  /** Decrypts nothing. */
  public static final Identities NONE = new Identities(List.of());

  /** The first bytes of an age file, and of one in ASCII armor. */
  private static final String BINARY = "age-encrypti";

  private static final String ARMORED = "-----BEGIN A";
  private static final int MAX_FILE_BYTES = 1 << 20;

  private final List<String> keys;

  Identities(List<String> keys) {
    this.keys = List.copyOf(keys);
  }

  /**
   * Reads a file as {@code age-keygen} writes it: one key on each line, and comments after {@code
   * #}.
   *
   * @throws IllegalArgumentException if it has anything else, or no key. The message omits the line
   */
  public static Identities read(Path file) throws IOException {
    requireLibrary();
    List<String> lines;
    try (InputStream in = Files.newInputStream(file)) {
      lines = text(in.readNBytes(MAX_FILE_BYTES)).lines().map(String::strip).toList();
    }
    List<String> keys = new ArrayList<>();
    for (int i = 0; i < lines.size(); i++) {
      String line = lines.get(i);
      if (line.isEmpty() || line.startsWith("#")) {
        continue;
      }
      if (!Age.isIdentity(line)) {
        throw new IllegalArgumentException(
            "line "
                + (i + 1)
                + " is not an X25519 secret key (AGE-SECRET-KEY-1...); use a file that age-keygen wrote");
      }
      keys.add(line);
    }
    if (keys.isEmpty()) {
      throw new IllegalArgumentException("the file has no key; use a file that age-keygen wrote");
    }
    return new Identities(keys);
  }

  static void requireLibrary() {
    if (Identities.class.getResource(
            "/com/exceptionfactory/jagged/x25519/X25519KeyPairGenerator.class")
        == null) {
      throw new IllegalStateException(
          "encrypted snapshots need com.exceptionfactory.jagged:jagged-x25519 on the class path");
    }
  }

  /** Whether a file with these first 12 bytes is in the age format. */
  static boolean isEncrypted(byte[] start) {
    return text(start).equals(BINARY) || text(start).equals(ARMORED);
  }

  private static String text(byte[] bytes) {
    return new String(bytes, StandardCharsets.ISO_8859_1);
  }

  /** Opens a file as {@link #decrypt} does. */
  public InputStream open(Path file) throws IOException {
    NativeLoader.offer(file);
    return decrypt(Files.newInputStream(file));
  }

  /**
   * Returns the plaintext of {@code in}, or its own bytes if it is not encrypted or if this is
   * {@link #NONE}. Closing the result closes {@code in}, and so does a failure. Reading throws a
   * {@link SnapshotException} where the ciphertext is damaged or truncated.
   *
   * @throws SnapshotException if no identity matches, or the age header is damaged
   */
  public InputStream decrypt(InputStream in) throws IOException {
    if (keys.isEmpty()) {
      return in;
    }
    try {
      PushbackInputStream whole = new PushbackInputStream(in, BINARY.length());
      byte[] start = whole.readNBytes(BINARY.length());
      whole.unread(start);
      return isEncrypted(start) ? Age.decrypt(keys, whole, text(start).equals(ARMORED)) : whole;
    } catch (IOException | RuntimeException e) {
      in.close();
      throw e;
    }
  }
}
