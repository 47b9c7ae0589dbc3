// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;

/** The content of a place's pointer: the name of a snapshot and a line break. */
public final class Pointer {
  /** The name of the pointer. */
  public static final String NAME = "latest";

  /** Longer than any name. */
  private static final int MAX_BYTES = 256;

  private Pointer() {}

  /** The bytes of a pointer to {@code snapshot}. */
  public static byte[] write(PublishedSnapshot snapshot) {
    return (snapshot.name() + "\n").getBytes(StandardCharsets.UTF_8);
  }

  /**
   * Reads a pointer.
   *
   * @throws IOException if it is damaged or something else
   */
  public static PublishedSnapshot read(InputStream in) throws IOException {
    String name = new String(in.readNBytes(MAX_BYTES), StandardCharsets.UTF_8).strip();
    return PublishedSnapshot.parse(name)
        .orElseThrow(() ->
            new Damaged(
                name.isEmpty()
                    ? "the pointer '" + NAME + "' is empty"
                    : "the pointer '" + NAME + "' does not contain a snapshot name"));
  }

  /** The pointer was read, and names no snapshot. */
  static final class Damaged extends IOException {
    private static final long serialVersionUID = 1;

    Damaged(String message) {
      super(message);
    }
  }
}
