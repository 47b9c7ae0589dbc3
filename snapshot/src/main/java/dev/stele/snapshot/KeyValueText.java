// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import dev.stele.snapshot.SnapshotException.Problem;
import dev.stele.snapshot.SnapshotHeader.Recovery;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Reads and writes the texts of a snapshot: {@code name=value} lines in UTF-8, which every language
 * can read. Readers ignore names that they do not know.
 */
final class KeyValueText {
  private static final String KEEP = "keep";
  private static final String COMMITTED = "committed-revision";

  private final Map<String, String> values = new LinkedHashMap<>();
  private final long offset;

  private KeyValueText(long offset) {
    this.offset = offset;
  }

  static byte[] of(SnapshotHeader header) {
    byte[] common =
        text(
            "cluster", header.clusterId(),
            "epoch", Long.toString(header.epoch()),
            "revision", Long.toString(header.revision()),
            "store-time-millis", Long.toString(header.storeTimeMillis()),
            "feature-level", Integer.toString(header.featureLevel()),
            "taken-at", header.takenAt().toString(),
            "kinds", String.join(",", header.kinds()),
            "producer", header.producer());
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    all.writeBytes(common);
    if (header.keepsLeases()) {
      all.writeBytes(text("leases", KEEP));
    }
    if (header.recovery().isPresent()) {
      all.writeBytes(text("term", Long.toString(header.recovery().get().term())));
      all.writeBytes(text(COMMITTED, Long.toString(header.committedRevision())));
    }
    header
        .recovery()
        .map(Recovery::alarm)
        .filter(alarm -> !alarm.isEmpty())
        .ifPresent(alarm -> all.writeBytes(text("alarm", alarm)));
    return all.toByteArray();
  }

  static byte[] of(long facts, long blocks, String sha256) {
    return text("facts", Long.toString(facts), "blocks", Long.toString(blocks), "sha256", sha256);
  }

  private static byte[] text(String... namesAndValues) {
    StringBuilder text = new StringBuilder();
    for (int i = 0; i < namesAndValues.length; i += 2) {
      if (namesAndValues[i + 1].indexOf('\n') >= 0) {
        throw new IllegalArgumentException(namesAndValues[i] + " contains a line break");
      }
      text.append(namesAndValues[i]).append('=').append(namesAndValues[i + 1]).append('\n');
    }
    return text.toString().getBytes(StandardCharsets.UTF_8);
  }

  /**
   * Parses a text.
   *
   * @param offset the frame's position in the file, for error messages
   */
  static KeyValueText parse(byte[] payload, long offset) throws SnapshotException {
    KeyValueText lines = new KeyValueText(offset);
    for (String line : new String(payload, StandardCharsets.UTF_8).split("\n", -1)) {
      int equals = line.indexOf('=');
      if (equals > 0) {
        lines.values.put(line.substring(0, equals), line.substring(equals + 1));
      } else if (!line.isEmpty()) {
        throw lines.wrong("a line without '='");
      }
    }
    return lines;
  }

  /**
   * The header in this text.
   *
   * @param format the file's format version
   */
  SnapshotHeader header(int format) throws SnapshotException {
    String kinds = value("kinds");
    try {
      return new SnapshotHeader(
          value("cluster"),
          number("epoch"),
          number("revision"),
          number("store-time-millis"),
          Math.toIntExact(number("feature-level")),
          Instant.parse(value("taken-at")),
          kinds.isEmpty() ? List.of() : List.of(kinds.split(",", -1)),
          value("producer"),
          format,
          format >= SnapshotWriter.FORMAT_KEPT_LEASES && KEEP.equals(values.get("leases")),
          recovery());
    } catch (IllegalArgumentException | ArithmeticException | DateTimeException e) {
      throw wrong(String.valueOf(e.getMessage()));
    }
  }

  private Optional<Recovery> recovery() throws SnapshotException {
    if (values.containsKey(COMMITTED)) {
      return Optional.of(
          new Recovery(number("term"), number(COMMITTED), values.getOrDefault("alarm", "")));
    }
    // Release 0.5.0 recorded neither, so nothing in its recovered files is known to be committed.
    return value("producer").equals(Recovery.PRODUCER)
        ? Optional.of(new Recovery(0, 0, ""))
        : Optional.empty();
  }

  long number(String name) throws SnapshotException {
    try {
      return Long.parseLong(value(name));
    } catch (NumberFormatException e) {
      throw wrong(name + " is not a number");
    }
  }

  String value(String name) throws SnapshotException {
    String value = values.get(name);
    if (value == null) {
      throw wrong(name + " is missing");
    }
    return value;
  }

  private SnapshotException wrong(String what) {
    return new SnapshotException(Problem.DAMAGED, offset, "cannot parse its metadata: " + what);
  }

  /** SHA-256, which every JDK provides. */
  static final class Digests {
    private Digests() {}

    static MessageDigest sha256() {
      try {
        return MessageDigest.getInstance("SHA-256");
      } catch (NoSuchAlgorithmException e) {
        throw new IllegalStateException(e);
      }
    }
  }
}
