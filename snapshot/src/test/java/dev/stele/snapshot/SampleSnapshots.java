// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Random;

/** Snapshots for tests. */
public final class SampleSnapshots {
  private SampleSnapshots() {}

  /** Of the cluster {@code c1}, at {@code revision}. */
  public static SnapshotHeader header(long revision) {
    return new SnapshotHeader(
        "c1", 0, revision, 1_000, 2, Instant.parse("2026-01-01T00:00:00Z"), List.of(), "test");
  }

  /** Of the same, in format 2, which has the names of callers. */
  public static SnapshotHeader namedHeader(long revision) {
    SnapshotHeader header = header(revision);
    return new SnapshotHeader(
        header.clusterId(),
        header.epoch(),
        header.revision(),
        header.storeTimeMillis(),
        header.featureLevel(),
        header.takenAt(),
        header.kinds(),
        header.producer(),
        2,
        false,
        Optional.empty());
  }

  /** Facts {@code config/k000000} and so on, each with {@code bytes} that hardly compress. */
  public static List<SnapshotFact> facts(int count, int bytes) {
    Random random = new Random(count);
    List<SnapshotFact> facts = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      byte[] body = new byte[bytes];
      random.nextBytes(body);
      facts.add(
          new SnapshotFact(
              String.format(Locale.ROOT, "config/k%06d", i),
              body,
              i + 1,
              i + 1,
              1,
              i % 7 == 0 ? Optional.of(new SnapshotLease("l" + i, i + 1)) : Optional.empty(),
              i % 3 == 0 ? "" : "spiffe://prod/client/" + i % 5,
              0));
    }
    return facts;
  }

  /** Writes a whole one. */
  public static SnapshotSummary write(
      OutputStream out, SnapshotHeader header, List<SnapshotFact> facts) throws IOException {
    try (SnapshotWriter writer = new SnapshotWriter(out, header)) {
      for (SnapshotFact fact : facts) {
        writer.write(fact);
      }
      return writer.finish();
    }
  }

  /** The bytes of a whole one. */
  public static byte[] bytes(SnapshotHeader header, List<SnapshotFact> facts) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    write(out, header, facts);
    return out.toByteArray();
  }
}
