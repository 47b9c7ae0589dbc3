// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.restore;

import dev.stele.proto.v1.LeaseHolding;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.snapshot.SnapshotFact;
import dev.stele.snapshot.SnapshotHeader;
import dev.stele.snapshot.SnapshotLease;
import dev.stele.snapshot.SnapshotWriter;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Snapshots like those of a running store, and invalid ones. */
public final class Snapshots {
  /** The revision of the snapshots. */
  public static final long REVISION = 1_000;

  private Snapshots() {}

  /** The header of a complete snapshot. */
  public static SnapshotHeader header() {
    return header(0, REVISION, 1, List.of());
  }

  static SnapshotHeader header(long epoch, long revision, int featureLevel, List<String> kinds) {
    return new SnapshotHeader(
        "c-1", epoch, revision, 5_000, featureLevel, Instant.EPOCH, kinds, "test");
  }

  /** Of a store with permissions. */
  static SnapshotHeader headerWithPermissions() {
    return new SnapshotHeader(
        "c-1",
        0,
        REVISION,
        5_000,
        FeatureLevels.PERMISSIONS,
        Instant.EPOCH,
        List.of(),
        "test",
        2,
        false,
        Optional.empty());
  }

  /** A fact that is bound to nothing. */
  public static SnapshotFact fact(String key, String body) {
    return new SnapshotFact(key, utf8(body), 3, 7, 2, Optional.empty());
  }

  static SnapshotFact bound(String key, String lease, long token) {
    SnapshotLease to = new SnapshotLease(lease, token);
    return new SnapshotFact(key, utf8(""), 9, 9, 1, Optional.of(to));
  }

  static SnapshotFact lease(String name, long token) {
    byte[] body =
        LeaseHolding.newBuilder().setHolder("h").setTtlMillis(5_000).build().toByteArray();
    return new SnapshotFact("lease/" + name, body, token, token, 1, Optional.empty());
  }

  private static byte[] utf8(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  /** Writes a snapshot. The facts must be in the order of their keys. */
  public static Path write(Path file, SnapshotHeader header, Stream<SnapshotFact> facts) {
    try (OutputStream out = new BufferedOutputStream(Files.newOutputStream(file));
        SnapshotWriter writer = new SnapshotWriter(out, header)) {
      for (SnapshotFact fact : (Iterable<SnapshotFact>) facts::iterator) {
        writer.write(fact);
      }
      var unused = writer.finish();
      return file;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  static Path write(Path file, SnapshotHeader header, SnapshotFact... facts) {
    return write(file, header, Stream.of(facts));
  }
}
