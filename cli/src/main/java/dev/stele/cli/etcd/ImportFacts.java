// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import dev.stele.proto.etcd.KeyValue;
import dev.stele.proto.v1.LeaseHolding;
import dev.stele.server.api.etcd.snapshot.SteleOrigin;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.kind.Leases;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.RevisionScale;
import dev.stele.server.restore.SnapshotRestore;
import dev.stele.snapshot.SnapshotFact;
import dev.stele.snapshot.SnapshotHeader;
import dev.stele.snapshot.SnapshotLease;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.TimeUnit;

/** Translates etcd's leases and keys into the facts of a portable snapshot. */
final class ImportFacts {
  /** The first format that can keep leases. */
  private static final int FORMAT = 3;

  private static final String HOLDER = "etcd";

  private final SnapshotHeader header;
  private final long revision;
  private final SortedMap<Long, Long> leases;
  private final List<KeyValue> permissions;
  private final SortedMap<String, String> newPermissions = new TreeMap<>();
  private long keys;
  private long keysWithMissingLease;

  /**
   * @param leases each lease's TTL in seconds, by unsigned id
   * @param origin of a snapshot that Stele saved, whose cluster id and permissions are kept. Then
   *     {@code cluster} only tells this import from those of other restores
   */
  ImportFacts(
      String cluster,
      Instant takenAt,
      long revision,
      SortedMap<Long, Long> leases,
      Optional<SteleOrigin> origin) {
    this.revision = revision;
    this.leases = leases;
    this.permissions = origin.map(SteleOrigin::permissions).orElse(List.of());
    this.header =
        new SnapshotHeader(
            origin.map(SteleOrigin::clusterId).orElse(cluster),
            origin.map(SteleOrigin::epoch).orElse(0L),
            revision,
            0,
            origin
                .map(it -> Math.max(FeatureLevels.TIMED_EPOCHS, it.featureLevel()))
                .orElse(FeatureLevels.SHORT_REVISIONS),
            takenAt,
            List.of(),
            SnapshotRestore.ETCD_PRODUCER + (origin.isPresent() ? " " + cluster : ""),
            FORMAT,
            true,
            Optional.empty());
  }

  /** The same for a running etcd. */
  ImportFacts(UUID cluster, Instant takenAt, long revision, SortedMap<Long, Long> leases) {
    this(
        RevisionScale.clusterId(cluster, FeatureLevels.SHORT_REVISIONS),
        takenAt,
        revision,
        leases,
        Optional.empty());
  }

  SnapshotHeader header() {
    return header;
  }

  /**
   * For a source whose users are lost: its keys were protected, so the new store refuses all
   * callers except {@code users}.
   *
   * @param users the bodies of permission facts, by name
   */
  void enforce(Map<String, String> users) {
    newPermissions.putAll(users);
    newPermissions.put(Permissions.MODE.name(), "enforce");
  }

  /**
   * The facts that sort before the keys. etcd does not record when a lease was granted, so each
   * gets the snapshot's revision as its fencing token.
   */
  List<SnapshotFact> leasesAndPermissions() {
    List<SnapshotFact> facts = new ArrayList<>();
    for (Map.Entry<Long, Long> lease : leases.entrySet()) {
      String key = Leases.key(EtcdKeys.leaseName(lease.getKey())).toString();
      LeaseHolding body =
          LeaseHolding.newBuilder()
              .setHolder(HOLDER)
              .setTtlMillis(TimeUnit.SECONDS.toMillis(lease.getValue()))
              .build();
      facts.add(new SnapshotFact(key, body.toByteArray(), revision, revision, 1, Optional.empty()));
    }
    for (KeyValue fact : permissions) {
      facts.add(
          new SnapshotFact(
              fact.getKey().toStringUtf8(),
              fact.getValue().toByteArray(),
              fact.getCreateRevision(),
              fact.getModRevision(),
              fact.getVersion(),
              Optional.empty()));
    }
    newPermissions.forEach((name, text) -> {
      byte[] body = text.getBytes(StandardCharsets.UTF_8);
      String key = KindNames.AUTH + "/" + name;
      facts.add(new SnapshotFact(key, body, revision, revision, 1, Optional.empty()));
    });
    return facts;
  }

  /** Translates the next key, and counts it. */
  SnapshotFact of(KeyValue entry) {
    Optional<SnapshotLease> lease = Optional.empty();
    if (leases.containsKey(entry.getLease())) {
      lease = Optional.of(new SnapshotLease(EtcdKeys.leaseName(entry.getLease()), revision));
    } else if (entry.getLease() != EtcdKeys.NO_LEASE) {
      keysWithMissingLease++;
    }
    keys++;
    return new SnapshotFact(
        ImportLimits.factKey(entry).toString(),
        entry.getValue().toByteArray(),
        entry.getCreateRevision(),
        entry.getModRevision(),
        entry.getVersion(),
        lease);
  }

  long keys() {
    return keys;
  }

  long leases() {
    return leases.size();
  }

  long keysWithMissingLease() {
    return keysWithMissingLease;
  }
}
