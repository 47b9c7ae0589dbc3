// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Optional;

/**
 * The small files that say whose data a directory holds, and what the node knows about it. All are
 * read and written here. The architecture page describes each. Blocks on disk I/O.
 */
public enum Marker {
  NODE("node.json"),
  FOUNDERS("founders"),
  CORRUPT("CORRUPT"),
  DISPUTED("DISPUTED"),
  REJOIN("REJOIN"),
  /** In {@code raft/} and {@code store/}. */
  OWNER("owner"),
  /** In {@code raft/}, like the next three. */
  GROUP("group"),
  CLUSTER_ID("cluster-id"),
  EPOCH("epoch"),
  RESTORED_TERM("restored-term"),
  /** In {@code raft/}, like the next one. */
  ADDRESSES("addresses"),
  ACKNOWLEDGED("acknowledged"),

  /** Beside data that was set aside. */
  CAUSE("CAUSE"),
  /** At a relay. */
  DISCARD("discard");

  /** A longer file is cut off after one more byte. */
  public static final int MAX_BYTES = 64 * 1024;

  private final String fileName;

  Marker(String fileName) {
    this.fileName = fileName;
  }

  public String fileName() {
    return fileName;
  }

  public Path in(Path directory) {
    return directory.resolve(fileName);
  }

  public boolean exists(Path directory) throws IOException {
    return DurableFiles.exists(in(directory));
  }

  /** The text of the file; empty only if it does not exist. */
  public Optional<String> read(Path directory) throws IOException {
    try {
      // If root has created an empty file, the node's user may be unable to open it.
      if (Files.size(in(directory)) == 0) {
        return Optional.of("");
      }
      try (InputStream in = Files.newInputStream(in(directory))) {
        return Optional.of(new String(in.readNBytes(MAX_BYTES + 1), StandardCharsets.UTF_8));
      }
    } catch (NoSuchFileException absent) {
      return Optional.empty();
    }
  }

  /** The text without the whitespace around it. */
  public Optional<String> line(Path directory) throws IOException {
    return read(directory).map(String::strip);
  }

  /** Replaces the file, and returns once the new one would survive a power loss. */
  public void write(Path directory, String text) throws IOException {
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    if (this == OWNER) {
      // A crash could leave the unfinished file of a replacement, which would count as data.
      DurableFiles.REAL.write(in(directory), bytes);
      DurableFiles.REAL.sync(directory);
    } else {
      DurableFiles.REAL.replace(in(directory), bytes);
    }
  }

  /** Deletes the file durably, if it exists. */
  public void delete(Path directory) throws IOException {
    if (Files.deleteIfExists(in(directory))) {
      DurableFiles.REAL.sync(directory);
    }
  }
}
