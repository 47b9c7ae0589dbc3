// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * Identifies the state in a snapshot.
 *
 * @param clusterId the cluster that the facts are from
 * @param epoch the cluster epoch, incremented by a restore. Revisions of different epochs are not
 *     comparable
 * @param revision the revision of all facts
 * @param storeTimeMillis store time at that revision
 * @param featureLevel the store's feature level; 0 if unknown
 * @param takenAt when the snapshot was taken, by its producer's wall clock, with millisecond
 *     precision; used for display and to compute its age
 * @param kinds the included kinds, sorted; empty: all kinds, so that the snapshot can be restored
 * @param producer the program that wrote it, human-readable
 * @param format the file format: 1, which every release reads; 2, which adds authors; or 3, which
 *     adds {@code keepsLeases}
 * @param keepsLeases whether a restore keeps the leases of etcd clients instead of ending them.
 *     Safe only if nothing was written after the snapshot, as with an import from etcd
 * @param recovery present if the snapshot was recovered from a Raft log, so that its last revisions
 *     may never have been committed
 */
public record SnapshotHeader(
    String clusterId,
    long epoch,
    long revision,
    long storeTimeMillis,
    int featureLevel,
    Instant takenAt,
    List<String> kinds,
    String producer,
    int format,
    boolean keepsLeases,
    Optional<Recovery> recovery) {
  /**
   * How far a recovered log goes. Uncommitted revisions of different terms are not comparable.
   *
   * @param term the Raft term of its last entry; 0 if unknown
   * @param committedRevision the last revision that is known to be committed
   * @param alarm why the node refused to serve, as the snapshot format lists it; empty if unknown
   */
  public record Recovery(long term, long committedRevision, String alarm) {
    /** The producer of recovered snapshots. */
    public static final String PRODUCER = "stele snapshot recover";

    /** The alarm of a node that had none. */
    public static final String NO_ALARM = "none";

    /** The alarm of a node whose state differed from the others', without a majority. */
    public static final String DISPUTED = "disputed";
  }

  public SnapshotHeader {
    Objects.requireNonNull(takenAt, "takenAt");
    if (clusterId.isEmpty()) {
      throw new IllegalArgumentException("clusterId is empty");
    }
    if (epoch < 0 || revision < 0 || storeTimeMillis < 0 || featureLevel < 0) {
      throw new IllegalArgumentException("the header contains a negative number");
    }
    if (format < 1 || format > SnapshotWriter.FORMAT) {
      throw new IllegalArgumentException("unknown snapshot format " + format);
    }
    if (keepsLeases && format < SnapshotWriter.FORMAT_KEPT_LEASES) {
      throw new IllegalArgumentException("snapshot format " + format + " cannot keep leases");
    }
    takenAt = Instant.ofEpochMilli(takenAt.toEpochMilli());
    kinds = kinds.stream().sorted().distinct().toList();
  }

  /** The header of a file of format 1. */
  public SnapshotHeader(
      String clusterId,
      long epoch,
      long revision,
      long storeTimeMillis,
      int featureLevel,
      Instant takenAt,
      List<String> kinds,
      String producer) {
    this(
        clusterId,
        epoch,
        revision,
        storeTimeMillis,
        featureLevel,
        takenAt,
        kinds,
        producer,
        1,
        false,
        Optional.empty());
  }

  /** The last revision that is known to be committed. */
  public long committedRevision() {
    return recovery.map(Recovery::committedRevision).orElse(revision);
  }

  /** Whether the file records each fact's author. */
  boolean isNamed() {
    return format >= SnapshotWriter.FORMAT_NAMED;
  }

  /** Whether the snapshot has every fact of the store. */
  public boolean isWhole() {
    return kinds.isEmpty();
  }
}
