// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import dev.stele.server.common.Marker;
import dev.stele.server.common.RecoveryAdvice;
import dev.stele.server.lifecycle.Belonging;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/**
 * Identifies the owner of a data directory: a small JSON file, replaced atomically and synced
 * together with its directory.
 *
 * @param dataId random; the same in {@code raft/} and {@code store/}
 * @param created wall-clock time
 * @param used whether the node has run on this data, which then holds its votes
 * @param version the version that last ran on this data, informational; empty if none did, or only
 *     an early build
 * @param belonging how the node joined its cluster, and whether it left
 * @param incarnation see {@link dev.stele.server.port.PeerIdentity#incarnation}
 */
record DataMarker(
    int format,
    String cluster,
    String node,
    String dataId,
    String created,
    boolean used,
    String version,
    Belonging belonging,
    String incarnation) {
  static final String FILE = Marker.NODE.fileName();

  /** The layout that this build reads and writes. */
  static final int FORMAT = 1;

  private static final String VERSION = "version";
  private static final String INCARNATION = "incarnation";

  private static String text(Belonging belonging) {
    return belonging.name().toLowerCase(Locale.ROOT);
  }

  /** Whether the node has yet to learn that it may start, or to be taken back by a leader. */
  boolean awaitsCluster() {
    return belonging == Belonging.UNDECIDED
        || (belonging == Belonging.NEWCOMER && !incarnation.isEmpty());
  }

  /** The epoch if the marker does not say. */
  Instant createdAt() {
    try {
      return Instant.parse(created);
    } catch (DateTimeParseException e) {
      return Instant.EPOCH;
    }
  }

  /** A copy that records that the version {@code now} has run on the data. */
  DataMarker usedBy(String now) {
    return new DataMarker(
        format, cluster, node, dataId, created, true, now, belonging, incarnation);
  }

  /** A copy for the cluster {@code name}, which accepts a directory without Raft's files. */
  DataMarker unusedIn(String name) {
    return new DataMarker(
        format, name, node, dataId, created, false, version, belonging, incarnation);
  }

  DataMarker with(Belonging now) {
    return new DataMarker(format, cluster, node, dataId, created, used, version, now, incarnation);
  }

  /** A copy with a new incarnation, which is as unique as the data id. */
  DataMarker reincarnated(Belonging now) {
    String id = dataId.replace("-", "").substring(0, 12);
    return new DataMarker(format, cluster, node, dataId, created, used, version, now, id);
  }

  /** The marker in {@code directory}, if there is one. */
  static Optional<DataMarker> read(Path directory) throws IOException {
    Path file = Marker.NODE.in(directory);
    Optional<String> text = Marker.NODE.read(directory);
    if (text.isEmpty()) {
      return Optional.empty();
    }
    if (text.get().length() > Marker.MAX_BYTES) {
      throw unreadable(file, "it is too long");
    }
    Map<String, Object> json;
    try {
      json = FlatJson.parse(text.get());
    } catch (IOException e) {
      throw unreadable(file, "it is not valid JSON");
    }
    int format = json.get("formatVersion") instanceof Number number ? number.intValue() : 0;
    if (format < 1) {
      throw unreadable(file, "it has no formatVersion");
    }
    if (format > FORMAT) {
      throw new DataDirectoryException(
          file
              + " has format "
              + format
              + ", but this version supports formats up to "
              + FORMAT
              + ". A newer version, "
              + json.getOrDefault(VERSION, "?")
              + ", wrote it. Run that version or a later one.");
    }
    Optional<Belonging> belonging =
        Arrays.stream(Belonging.values())
            .filter(it -> text(it).equals(json.get("belonging")))
            .findFirst();
    if (!(json.get("cluster") instanceof String cluster
        && json.get("node") instanceof String node
        && json.get("dataId") instanceof String dataId
        && json.get("used") instanceof Boolean used)) {
      throw unreadable(file, "it lacks cluster, node, dataId or used");
    }
    if (belonging.isEmpty()) {
      throw unreadable(file, "it lacks belonging: founder, newcomer, added or removed");
    }
    return Optional.of(
        new DataMarker(
            format,
            cluster,
            node,
            dataId,
            json.getOrDefault("created", "").toString(),
            used,
            json.getOrDefault(VERSION, "").toString(),
            belonging.get(),
            json.getOrDefault(INCARNATION, "").toString()));
  }

  /** Replaces the marker; returns once the new one would survive a power loss. */
  void write(Path directory) throws IOException {
    Map<String, Object> json = new LinkedHashMap<>();
    json.put("formatVersion", format);
    json.put("cluster", cluster);
    json.put("node", node);
    json.put("dataId", dataId);
    json.put("created", created);
    json.put("used", used);
    json.put(VERSION, version);
    json.put("belonging", text(belonging));
    if (!incarnation.isEmpty()) {
      json.put(INCARNATION, incarnation);
    }
    Marker.NODE.write(directory, FlatJson.format(json));
  }

  private static DataDirectoryException unreadable(Path file, String why) {
    return new DataDirectoryException(
        file
            + " is invalid: "
            + why
            + ". Restore it from a copy of this node's data, or "
            + RecoveryAdvice.REPLACE_NODE);
  }
}
