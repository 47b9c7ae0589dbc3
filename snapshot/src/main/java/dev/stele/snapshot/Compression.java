// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import java.util.HexFormat;
import java.util.List;

/** Recognizes a file that was compressed after it was saved, so that it is not called foreign. */
public final class Compression {
  private record Format(String name, String magic, String unpack) {}

  private static final List<Format> FORMATS =
      List.of(
          new Format("gzip", "1f8b", "gzip -dc"),
          new Format("zip", "504b0304", "unzip -p"),
          new Format("zstd", "28b52ffd", "zstd -dc"),
          new Format("xz", "fd377a585a00", "xz -dc"),
          new Format("bzip2", "425a68", "bzip2 -dc"),
          new Format("lz4", "04224d18", "lz4 -dc"));

  private Compression() {}

  /**
   * Checks the first bytes of a file.
   *
   * @throws SnapshotException if they are those of a compressed file
   */
  public static void refuse(byte[] start) throws SnapshotException {
    String hex = HexFormat.of().formatHex(start);
    for (Format format : FORMATS) {
      if (hex.startsWith(format.magic())) {
        throw new SnapshotException(
            SnapshotException.Problem.COMPRESSED,
            0,
            "the file is compressed with %s, and may be intact: unpack it with '%s FILE >PLAIN' first"
                .formatted(format.name(), format.unpack()));
      }
    }
  }
}
