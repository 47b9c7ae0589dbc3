// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import java.time.Instant;
import java.util.List;
import java.util.Objects;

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
    boolean keepsLeases) {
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

  /** The header of a file whose leases a restore ends. */
  public SnapshotHeader(
      String clusterId,
      long epoch,
      long revision,
      long storeTimeMillis,
      int featureLevel,
      Instant takenAt,
      List<String> kinds,
      String producer,
      int format) {
    this(
        clusterId,
        epoch,
        revision,
        storeTimeMillis,
        featureLevel,
        takenAt,
        kinds,
        producer,
        format,
        false);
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
    this(clusterId, epoch, revision, storeTimeMillis, featureLevel, takenAt, kinds, producer, 1);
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
