// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.model;

import java.util.Optional;

/**
 * The replicated metadata of the whole store. It is equal at all replicas that have applied the
 * same log index.
 *
 * @param identity empty until the cluster is formed
 * @param featureLevel the rules that the store follows; 0 until a new cluster is formed
 * @param revision of the last change; 0 before the first
 * @param floor the compaction revision: the oldest one that can be read; 0 until history is
 *     compacted
 * @param storeTimeMillis advanced by stamps; monotonic
 * @param usage facts and bytes by kind
 * @param kindsRevision of the last change to the policy of any kind; 0 before the first
 * @param sessions usage by stored client sessions
 * @param contentHash the sum of the hashes of all facts, sessions and lease states
 * @param authRevision of the last change to the permissions; 0 before the first
 * @param etcdCompacted the revision of the last compaction by an etcd client; 0 before the first
 * @param tenants the usage of each tenant, including the empty ones
 * @param timeMillis the wall-clock time that new changes get, since 1970; 0 while it is unknown
 * @param timesSinceMillis a time by which all changes without a time were written; 0 if unknown
 */
public record StoreMeta(
    Optional<ClusterIdentity> identity,
    int featureLevel,
    long revision,
    long floor,
    long storeTimeMillis,
    Usage usage,
    long kindsRevision,
    SessionUsage sessions,
    long contentHash,
    long authRevision,
    long etcdCompacted,
    PersistentMap<TenantUsage> tenants,
    long timeMillis,
    long timesSinceMillis) {
  public static final StoreMeta EMPTY =
      new StoreMeta(Optional.empty(), 0, 0, 0, 0, Usage.NONE, 0, SessionUsage.NONE, 0);

  private static final int HASH_TYPE = 4;
  private static final Bytes TIME_LABEL = Bytes.utf8("time");
  private static final Bytes TIMES_SINCE_LABEL = Bytes.utf8("timesSince");

  /** The end of the year 9999. Every time fits into {@link BinaryWriter#TIME_BYTES}. */
  private static final long TIME_MAX_MILLIS = 253_402_300_799_999L;

  /** The metadata of a store whose permissions have never changed. */
  public StoreMeta(
      Optional<ClusterIdentity> identity,
      int featureLevel,
      long revision,
      long floor,
      long storeTimeMillis,
      Usage usage,
      long kindsRevision,
      SessionUsage sessions,
      long contentHash) {
    this(
        identity,
        featureLevel,
        revision,
        floor,
        storeTimeMillis,
        usage,
        kindsRevision,
        sessions,
        contentHash,
        0,
        0,
        PersistentMap.empty(),
        0,
        0);
  }

  /** The store after the cluster was formed with this identity and feature level. */
  public StoreMeta formed(ClusterIdentity formed, int level) {
    return new StoreMeta(
        Optional.of(formed),
        level,
        revision,
        floor,
        storeTimeMillis,
        usage,
        kindsRevision,
        sessions,
        contentHash,
        authRevision,
        etcdCompacted,
        tenants,
        timeMillis,
        timesSinceMillis);
  }

  /** Whether this is a restored state whose first leader has yet to choose its epoch. */
  public boolean awaitsEpoch() {
    return identity.isEmpty() && featureLevel >= FeatureLevels.TIMED_EPOCHS;
  }

  /**
   * A store that {@link #awaitsEpoch}, after it has skipped to the first revision of that epoch.
   */
  public StoreMeta begun(ClusterIdentity chosen) {
    long first =
        Math.max(revision, RevisionScale.of(featureLevel, revision).firstRevision(chosen.epoch()));
    return formed(chosen, featureLevel)
        .changed(first, usage, kindsRevision, contentHash)
        .withFloor(first);
  }

  /** Whether the store supports callers and permissions. */
  public boolean hasPermissions() {
    return featureLevel >= FeatureLevels.PERMISSIONS;
  }

  /** Whether the kind {@code stele-etcd} holds the keys of etcd clients. */
  public boolean hasEtcd() {
    return featureLevel >= FeatureLevels.ETCD;
  }

  /** The store after an etcd client compacted it at {@code compacted}. */
  public StoreMeta withEtcdCompacted(long compacted) {
    return new StoreMeta(
        identity,
        featureLevel,
        revision,
        floor,
        storeTimeMillis,
        usage,
        kindsRevision,
        sessions,
        contentHash,
        authRevision,
        compacted,
        tenants,
        timeMillis,
        timesSinceMillis);
  }

  /** Whether any tenant exists. */
  public boolean hasTenants() {
    return tenants.size() > 0;
  }

  /** The store after the tenants or their usage changed. */
  public StoreMeta withTenants(PersistentMap<TenantUsage> newTenants) {
    return new StoreMeta(
        identity,
        featureLevel,
        revision,
        floor,
        storeTimeMillis,
        usage,
        kindsRevision,
        sessions,
        contentHash,
        authRevision,
        etcdCompacted,
        newTenants,
        timeMillis,
        timesSinceMillis);
  }

  /** The store at another feature level. */
  public StoreMeta withFeatureLevel(int level) {
    return new StoreMeta(
        identity,
        level,
        revision,
        floor,
        storeTimeMillis,
        usage,
        kindsRevision,
        sessions,
        contentHash,
        authRevision,
        etcdCompacted,
        tenants,
        timeMillis,
        timesSinceMillis);
  }

  public StoreMeta withStoreTimeMillis(long millis) {
    return new StoreMeta(
        identity,
        featureLevel,
        revision,
        floor,
        millis,
        usage,
        kindsRevision,
        sessions,
        contentHash,
        authRevision,
        etcdCompacted,
        tenants,
        timeMillis,
        timesSinceMillis);
  }

  /** The store at the wall-clock time of {@code stamp}, unless its own time is later. */
  public StoreMeta at(Stamp stamp) {
    return at(stamp, storeTimeMillis);
  }

  /** The same with a new store time. */
  public StoreMeta at(Stamp stamp, long newStoreTimeMillis) {
    long millis = Math.max(timeMillis, Math.min(stamp.wallClockMillis(), TIME_MAX_MILLIS));
    long since =
        timesSinceMillis == 0 && featureLevel >= FeatureLevels.TIMES_START
            ? millis
            : timesSinceMillis;
    if (featureLevel < FeatureLevels.CHANGE_TIMES
        || (millis == timeMillis && since == timesSinceMillis)) {
      return newStoreTimeMillis == storeTimeMillis ? this : withStoreTimeMillis(newStoreTimeMillis);
    }
    return new StoreMeta(
        identity,
        featureLevel,
        revision,
        floor,
        newStoreTimeMillis,
        usage,
        kindsRevision,
        sessions,
        contentHash,
        authRevision,
        etcdCompacted,
        tenants,
        millis,
        since);
  }

  /** The store after compaction through {@code newFloor}. */
  public StoreMeta withFloor(long newFloor) {
    return new StoreMeta(
        identity,
        featureLevel,
        revision,
        newFloor,
        storeTimeMillis,
        usage,
        kindsRevision,
        sessions,
        contentHash,
        authRevision,
        etcdCompacted,
        tenants,
        timeMillis,
        timesSinceMillis);
  }

  /** The store after a change of facts. */
  public StoreMeta changed(
      long newRevision, Usage newUsage, long newKindsRevision, long newContentHash) {
    return new StoreMeta(
        identity,
        featureLevel,
        newRevision,
        floor,
        storeTimeMillis,
        newUsage,
        newKindsRevision,
        sessions,
        newContentHash,
        authRevision,
        etcdCompacted,
        tenants,
        timeMillis,
        timesSinceMillis);
  }

  /** The store after a change to the permissions at revision {@code changed}. */
  public StoreMeta withAuthRevision(long changed) {
    return new StoreMeta(
        identity,
        featureLevel,
        revision,
        floor,
        storeTimeMillis,
        usage,
        kindsRevision,
        sessions,
        contentHash,
        changed,
        etcdCompacted,
        tenants,
        timeMillis,
        timesSinceMillis);
  }

  /** The store after a change of lease states alone. */
  public StoreMeta withContentHash(long newContentHash) {
    return withSessions(sessions, newContentHash);
  }

  /** The store after a change of sessions. */
  public StoreMeta withSessions(SessionUsage newSessions, long newContentHash) {
    return new StoreMeta(
        identity,
        featureLevel,
        revision,
        floor,
        storeTimeMillis,
        usage,
        kindsRevision,
        newSessions,
        newContentHash,
        authRevision,
        etcdCompacted,
        tenants,
        timeMillis,
        timesSinceMillis);
  }

  /**
   * The hash of the whole replicated state. Equal states have equal hashes; states that differ by
   * accident have different ones.
   */
  public long stateHash() {
    Fingerprint print =
        Fingerprint.of(HASH_TYPE)
            .add(contentHash)
            .add(featureLevel)
            .add(revision)
            .add(floor)
            .add(storeTimeMillis)
            .add(kindsRevision)
            .add(sessions.count())
            .add(sessions.bytes())
            .add(usage.bytes())
            .add(identity.isPresent());
    identity.ifPresent(formed -> print.add(formed.clusterId()).add(formed.epoch()));
    if (authRevision > 0) {
      print.add(authRevision);
    }
    if (etcdCompacted > 0) {
      // The label distinguishes it from an equal authRevision.
      print.add("etcdCompacted").add(etcdCompacted);
    }
    if (timeMillis > 0) {
      print.add(TIME_LABEL).add(timeMillis);
    }
    if (timesSinceMillis > 0) {
      print.add(TIMES_SINCE_LABEL).add(timesSinceMillis);
    }
    usage.byKind().forEach((kind, facts) -> print.add(kind).add(facts));
    if (hasTenants()) {
      tenants.forEach(
          (name, used) -> print.add(name).add(used.facts()).add(used.bytes()).add(used.leases()));
    }
    return print.value();
  }
}
