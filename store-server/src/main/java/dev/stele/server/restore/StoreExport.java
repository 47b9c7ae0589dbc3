// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.restore;

import dev.stele.server.api.grpc.parse.SavedBodies;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.view.View;
import dev.stele.snapshot.SnapshotFact;
import dev.stele.snapshot.SnapshotHeader;
import dev.stele.snapshot.SnapshotHeader.Recovery;
import dev.stele.snapshot.SnapshotLease;
import dev.stele.snapshot.SnapshotSummary;
import dev.stele.snapshot.SnapshotWriter;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** Writes a store that no node is using as a snapshot, the same as a client would save. */
public final class StoreExport {
  private static final int FORMAT_WITH_PERMISSIONS = 2;
  private static final int FORMAT_WITH_LEASES = 3;

  private StoreExport() {}

  /**
   * The header for the state of {@code view}.
   *
   * @param keepsEtcdLeases whether a restore keeps the leases of etcd clients, as etcd does
   */
  public static SnapshotHeader header(
      View view, Instant takenAt, boolean keepsEtcdLeases, Recovery recovery) {
    StoreMeta meta = view.meta();
    ClusterIdentity identity = meta.identity().orElseThrow();
    int format = meta.hasPermissions() ? FORMAT_WITH_PERMISSIONS : 1;
    return new SnapshotHeader(
        identity.clusterId(),
        identity.epoch(),
        meta.revision(),
        meta.storeTimeMillis(),
        meta.featureLevel(),
        takenAt,
        List.of(),
        Recovery.PRODUCER,
        keepsEtcdLeases ? FORMAT_WITH_LEASES : format,
        keepsEtcdLeases,
        Optional.of(recovery));
  }

  public static SnapshotSummary write(View view, SnapshotHeader header, OutputStream out)
      throws IOException {
    try (SnapshotWriter writer = new SnapshotWriter(out, header)) {
      view.scan(
          KeyRange.ALL,
          row -> {
            try {
              if (row instanceof Fact fact) {
                writer.write(portable(fact));
              }
              return true;
            } catch (IOException e) {
              throw new UncheckedIOException(e);
            }
          });
      return writer.finish();
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
  }

  private static SnapshotFact portable(Fact fact) {
    return new SnapshotFact(
        fact.key().toString(),
        SavedBodies.saved(fact.key(), fact.body()),
        fact.createRevision(),
        fact.modRevision(),
        fact.version(),
        fact.lease().map(lease -> new SnapshotLease(lease.name(), lease.token())),
        fact.by(),
        fact.timeMillis());
  }
}
