// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.restore;

import dev.stele.server.api.grpc.parse.SavedBodies;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.EntryApplier;
import dev.stele.server.core.command.EntryApplier.Decided;
import dev.stele.server.core.command.EntryEffects;
import dev.stele.server.core.command.LeaseCommands.ExpireLease;
import dev.stele.server.core.command.LeaseCommands.LeaseEnded;
import dev.stele.server.core.kind.LeaseChanges;
import dev.stele.server.core.kind.LeaseState;
import dev.stele.server.core.kind.Leases;
import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.PersistentMap;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.RevisionScale;
import dev.stele.server.core.model.SessionUsage;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.model.TenantUsage;
import dev.stele.server.core.model.Usage;
import dev.stele.server.core.view.Kinds;
import dev.stele.server.core.view.TenantAccounts;
import dev.stele.server.core.view.View;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.StateStore;
import dev.stele.server.request.RefusedException;
import dev.stele.server.storage.RocksStateStore;
import dev.stele.server.storage.StorageSettings;
import dev.stele.server.storage.StoreBuilder;
import dev.stele.snapshot.Identities;
import dev.stele.snapshot.SnapshotException;
import dev.stele.snapshot.SnapshotFact;
import dev.stele.snapshot.SnapshotHeader;
import dev.stele.snapshot.SnapshotLease;
import dev.stele.snapshot.SnapshotReader;
import dev.stele.snapshot.SnapshotSummary;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.LongConsumer;

/**
 * Restores a store from a snapshot. {@link #open} checks only the beginning of the file. The rest
 * is verified as it is read: if it is truncated or corrupt, {@link #restore} throws, and the store
 * that it wrote must not be used. Used by one thread.
 */
public final class SnapshotRestore implements AutoCloseable {
  /**
   * The log position that the restored state represents. The log starts after it, so a new node
   * must install a snapshot instead of replaying the log.
   */
  private static final LogPosition BEGINNING = new LogPosition(1, 1);

  /** The producer of a file with data from etcd. */
  public static final String ETCD_PRODUCER = "stele etcd import";

  private static final int PROGRESS_EVERY = 10_000;

  /** Progress is also reported after this many bytes, because a store may have few, large facts. */
  private static final long PROGRESS_BYTES = 8 << 20;

  private final FactSource reader;
  private final ClusterIdentity identity;
  private final NewEpoch start;

  private SnapshotRestore(FactSource reader, NewEpoch start) {
    this.reader = reader;
    this.start = start;
    this.identity = new ClusterIdentity(reader.header().clusterId(), start.epoch());
  }

  /**
   * Opens a snapshot.
   *
   * @param epoch of the new cluster; empty for the next one after the snapshot's
   * @throws SnapshotException if the file is not a snapshot, or has a newer format
   * @throws RestoreException if the snapshot contains only some kinds or belongs to a newer feature
   *     level, or if {@code epoch} is not later than its own
   */
  public static SnapshotRestore open(Path file, OptionalLong epoch) throws IOException {
    return open(file, Identities.NONE, epoch);
  }

  /** The same for a file that may be encrypted. */
  public static SnapshotRestore open(Path file, Identities identities, OptionalLong epoch)
      throws IOException {
    return open(file, identities, epoch, Optional.empty());
  }

  /** The same with the scale that the operator asked for, if any. */
  public static SnapshotRestore open(
      Path file, Identities identities, OptionalLong epoch, Optional<RevisionScale> scale)
      throws IOException {
    return open(FactSource.of(new SnapshotReader(identities.open(file))), epoch, scale);
  }

  /** The same for any source, which is closed with the restore, or if this fails. */
  public static SnapshotRestore open(
      FactSource reader, OptionalLong epoch, Optional<RevisionScale> scale) throws IOException {
    try {
      SnapshotHeader header = reader.header();
      requireRestorable(header);
      return new SnapshotRestore(reader, NewEpoch.after(header, epoch, scale));
    } catch (IOException | RuntimeException e) {
      reader.close();
      throw e;
    }
  }

  private static void requireRestorable(SnapshotHeader header) throws RestoreException {
    if (!header.isWhole()) {
      throw new RestoreException(
          "the snapshot contains only the kinds %s. Restore a snapshot of all kinds"
              .formatted(header.kinds()));
    }
    if (header.featureLevel() > Limits.FEATURE_LEVEL_MAX) {
      throw new RestoreException(
          String.format(
              Locale.ROOT,
              "the snapshot has feature level %d, but this release supports levels up to %d."
                  + " Use a newer release",
              header.featureLevel(),
              Limits.FEATURE_LEVEL_MAX));
    }
  }

  /** Whether no other restore of this file will share the new cluster's epoch. */
  public boolean hasOwnEpoch() {
    return NewEpoch.isTimed(header());
  }

  /** Whether the new cluster's revisions will have more than 14 digits. */
  public boolean hasLongRevisions() {
    return hasOwnEpoch()
        ? RevisionScale.of(start.featureLevel(), start.revision()) == RevisionScale.LONG
        : start.revision() >= RevisionScale.SHORT_LIMIT;
  }

  /** Whether the operator could ask for short revisions together with this {@code epoch}. */
  public boolean allowsShortRevisions(OptionalLong epoch) {
    return hasOwnEpoch() && NewEpoch.fitsShort(header(), epoch);
  }

  /** Whether etcd wrote the data, so that nothing in the file can tell of an earlier import. */
  public boolean isFromEtcd() {
    return header().producer().equals(ETCD_PRODUCER);
  }

  public SnapshotHeader header() {
    return reader.header();
  }

  /**
   * The identity of the new cluster: the same id with another epoch. If the restored store {@link
   * StoreMeta#awaitsEpoch awaits its epoch}, that will be at least this one.
   */
  public ClusterIdentity identity() {
    return identity;
  }

  /**
   * Writes the store of a node, then ends the leases, except etcd's if the header keeps them. The
   * facts keep their revisions, which are all below the compaction revision. History and client
   * sessions are not restored. Blocks on disk I/O.
   *
   * @param directory is created; must be empty
   * @param progress periodically receives the {@link FactSource#position}
   * @throws SnapshotException if any part of the file is corrupt
   * @throws RestoreException if the file contains data that no valid store could have
   */
  public Restored restore(Path directory, StorageSettings settings, LongConsumer progress)
      throws IOException {
    SnapshotContents contents = new SnapshotContents(reader.header());
    try (StoreBuilder store = StoreBuilder.create(directory, settings, start.featureLevel())) {
      long facts = 0;
      long reportedBytes = 0;
      Optional<SnapshotFact> next = reader.next();
      while (next.isPresent()) {
        store.add(contents.take(next.get()));
        facts++;
        if (facts % PROGRESS_EVERY == 0 || contents.bytes - reportedBytes >= PROGRESS_BYTES) {
          reportedBytes = contents.bytes;
          progress.accept(reader.position());
        }
        next = reader.next();
      }
      store.finish(contents.leaseStates(), BEGINNING, contents.meta(identity, start));
    }
    try (RocksStateStore store = RocksStateStore.open(directory, settings)) {
      requireWhole(store.latest(), contents);
      countTenants(store);
      long leases = LeaseEnds.end(store, header().keepsLeases());
      LogPosition applied = store.flush();
      return new Restored(
          reader.summary(contents.hash),
          identity,
          leases,
          header().keepsLeases(),
          applied,
          store.meta(),
          authMode(store.latest()),
          store.latest().permissions());
    }
  }

  /** A tenant's definition comes after most of its facts in the file, so they are counted last. */
  private static void countTenants(StateStore store) {
    View view = store.latest();
    PersistentMap<TenantUsage> usage = PersistentMap.empty();
    for (String name : view.permissions().tenants().byName().toMap().keySet()) {
      usage =
          usage.with(name, TenantAccounts.count(view, name, view.meta().usage().byKind().keySet()));
    }
    if (usage.size() > 0) {
      store.commit(
          new LogPosition(store.applied().term(), store.applied().index() + 1),
          new EntryEffects(
              view.meta().withTenants(usage), List.of(), List.of(), LeaseChanges.NONE));
    }
  }

  private static Optional<String> authMode(View view) {
    if (view.meta().authRevision() == 0) {
      return Optional.empty();
    }
    // Without this fact, the authorization mode is open.
    return Optional.of(
        view.fact(Permissions.MODE).map(mode -> mode.body().toUtf8().strip()).orElse("open"));
  }

  /**
   * Checks the dependencies between facts. Runs at the end, because a dependency may come later in
   * the file.
   */
  private static void requireWhole(View view, SnapshotContents contents) throws RestoreException {
    for (String kind : contents.facts().keySet()) {
      // Leases can't be put, so their kind has no policy.
      if (!kind.equals(KindNames.LEASE) && Kinds.policy(view, kind).isEmpty()) {
        throw new RestoreException(
            "the snapshot contains facts of kind %s, but not its policy kind/%s"
                .formatted(kind, kind));
      }
    }
    for (String lease : contents.leaseStates().keySet()) {
      if (view.fact(Leases.key(lease)).isEmpty()) {
        throw new RestoreException(
            "the snapshot contains facts that are bound to %s, but not that lease"
                .formatted(Leases.key(lease)));
      }
    }
  }

  @Override
  public void close() throws IOException {
    reader.close();
  }

  /**
   * The restored state. Every node that restores the same file gets the same one.
   *
   * @param summary of the snapshot, which was read to its end
   * @param identity see {@link SnapshotRestore#identity}
   * @param leases the number of leases that were ended
   * @param keptLeases whether the leases of etcd clients were kept
   * @param applied the log of the new cluster starts after this position
   * @param meta the store's metadata
   * @param authMode what the cluster does with calls that no permission allows: {@code open},
   *     {@code observe} or {@code enforce}; empty if the snapshot has no permissions
   */
  public record Restored(
      SnapshotSummary summary,
      ClusterIdentity identity,
      long leases,
      boolean keptLeases,
      LogPosition applied,
      StoreMeta meta,
      Optional<String> authMode,
      Permissions permissions) {}

  /**
   * A snapshot is intact but can't be restored. It contains only some kinds, needs rules that this
   * release does not support, or contains data that no valid store could have. The message says
   * what, and where.
   */
  public static final class RestoreException extends IOException {
    private static final long serialVersionUID = 1;

    public RestoreException(String message) {
      super(message);
    }
  }

  /**
   * Ends the leases of a restored state as if they had expired, and applies the policies to the
   * facts that are bound to them. No client can still hold one, because a holder can't renew a
   * lease from another cluster epoch.
   */
  static final class LeaseEnds {
    private LeaseEnds() {}

    /**
     * Commits one entry for each lease, after the applied position.
     *
     * @param keepsEtcdLeases whether those remain. Their clients know no fencing token
     * @return the number of leases that were ended
     */
    static long end(StateStore store, boolean keepsEtcdLeases) {
      List<LeaseRef> held = new ArrayList<>();
      store
          .latest()
          .scan(
              Leases.ALL,
              row -> {
                if (row instanceof Fact lease
                    && !(keepsEtcdLeases && lease.key().name().startsWith(EtcdKeys.LEASE_PREFIX))) {
                  held.add(new LeaseRef(lease.key().name(), lease.modRevision()));
                }
                return true;
              });
      long term = store.applied().term();
      long index = store.applied().index();
      Stamp stamp = new Stamp(term, store.meta().storeTimeMillis(), 0);
      for (LeaseRef lease : held) {
        Decided decided =
            EntryApplier.decide(
                store.latest(),
                stamp,
                List.of(
                    CallerCommand.of(Principal.STORE, new ExpireLease(term, lease), store.meta())));
        if (!(decided.results().get(0) instanceof LeaseEnded)) {
          throw new IllegalStateException(lease + " did not end: " + decided.results());
        }
        index++;
        store.commit(new LogPosition(term, index), decided.effects());
      }
      return held.size();
    }
  }

  /**
   * Converts the facts of a snapshot to those of a store, and collects the store's metadata. An
   * intact file may still contain data that no valid store could have. Such data is rejected here,
   * with the name of the fact.
   */
  static final class SnapshotContents {
    /** Facts of these kinds can't be bound to a lease. The rules of the core rely on that. */
    private static final Set<String> UNBOUND =
        Set.of(KindNames.KIND, KindNames.POOL, KindNames.LEASE);

    /** Checks each permission as if it were put after those before it. */
    private Permissions permissions = Permissions.NONE;

    private final SnapshotHeader header;
    private final SortedMap<String, Long> facts = new TreeMap<>();
    private final SortedMap<String, LeaseState> leaseStates = new TreeMap<>();
    private Bytes lastKey = Bytes.EMPTY;
    private long bytes;
    private long hash;

    SnapshotContents(SnapshotHeader header) {
      this.header = header;
    }

    /** Adds the next fact. Its index within its revision is unknown, and not needed. */
    Fact take(SnapshotFact saved) throws RestoreException {
      Bytes text = Bytes.utf8(saved.key());
      Optional<String> violation = keyViolation(text);
      if (violation.isPresent()) {
        throw wrong(saved, "its key " + violation.get());
      }
      if (text.compareTo(lastKey) <= 0) {
        throw wrong(saved, "its key is not greater than the previous one");
      }
      lastKey = text;
      Key key = Key.trusted(text);
      if (saved.createRevision() < 1
          || saved.createRevision() > saved.modRevision()
          || saved.modRevision() > header.revision()
          || saved.version() < 1) {
        throw wrong(
            saved,
            String.format(
                Locale.ROOT,
                "its revisions %d and %d and its version %d are inconsistent with the"
                    + " snapshot's revision %d",
                saved.createRevision(),
                saved.modRevision(),
                saved.version(),
                header.revision()));
      }
      Fact fact =
          new Fact(
              key,
              body(key, saved),
              saved.createRevision(),
              new Position(saved.modRevision(), 0),
              saved.version(),
              lease(key, saved),
              by(saved),
              timeMillis(saved));
      if (isPermission(key)) {
        takePermission(fact, saved);
      }
      facts.merge(key.kind(), 1L, Long::sum);
      bytes += fact.sizeBytes();
      hash += fact.hash();
      return fact;
    }

    private Optional<String> keyViolation(Bytes text) {
      if (header.featureLevel() < FeatureLevels.ETCD || !EtcdKeys.contains(Key.trusted(text))) {
        return Key.violation(text);
      }
      return EtcdKeys.isCanonical(Key.trusted(text))
          ? Key.storedViolation(text)
          : Optional.of("does not encode an etcd key");
    }

    private static String by(SnapshotFact saved) throws RestoreException {
      int bytes = Bytes.utf8(saved.by()).length();
      if (bytes > Limits.CALLER_NAME_MAX_BYTES) {
        throw wrong(saved, "its writer's name is too long: " + bytes + " bytes");
      }
      return saved.by();
    }

    private long timeMillis(SnapshotFact saved) throws RestoreException {
      if (saved.timeMillis() >>> (Byte.SIZE * BinaryWriter.TIME_BYTES) != 0) {
        throw wrong(saved, "its time is out of range: " + saved.timeMillis());
      }
      return header.featureLevel() < FeatureLevels.CHANGE_TIMES ? 0 : saved.timeMillis();
    }

    /** Before the feature level that added permissions, users could have a kind of that name. */
    private boolean isPermission(Key key) {
      return header.featureLevel() >= FeatureLevels.PERMISSIONS
          && key.kind().equals(KindNames.AUTH);
    }

    private boolean hasPermissions() {
      return header.featureLevel() >= FeatureLevels.PERMISSIONS
          && facts.containsKey(KindNames.AUTH);
    }

    private void takePermission(Fact fact, SnapshotFact saved) throws RestoreException {
      Optional<Permissions.Violation> violation =
          permissions.violation(fact.key(), fact.body(), header.featureLevel());
      if (violation.isPresent()) {
        throw wrong(saved, "its " + violation.get().field() + " " + violation.get().message());
      }
      if (fact.lease().isPresent()) {
        throw wrong(saved, "a permission cannot be bound to a lease");
      }
      permissions = permissions.after(fact);
    }

    private static Bytes body(Key key, SnapshotFact saved) throws RestoreException {
      try {
        return SavedBodies.stored(key, saved.body());
      } catch (RefusedException e) {
        throw wrong(saved, "its " + e.getMessage());
      }
    }

    private Optional<LeaseRef> lease(Key key, SnapshotFact saved) throws RestoreException {
      if (saved.lease().isEmpty()) {
        return Optional.empty();
      }
      SnapshotLease lease = saved.lease().get();
      if (UNBOUND.contains(key.kind()) || lease.token() < 1) {
        throw wrong(saved, "it cannot be bound to lease " + lease.name() + ":" + lease.token());
      }
      leaseStates.merge(
          lease.name(), LeaseState.NONE.plusBound(1), (one, more) -> one.plusBound(1));
      if (leaseStates.size() > Limits.LEASES_MAX) {
        throw wrong(saved, "its lease exceeds the limit of " + Limits.LEASES_MAX + " leases");
      }
      return Optional.of(new LeaseRef(lease.name(), lease.token()));
    }

    /** The states of the leases that facts are bound to. */
    SortedMap<String, LeaseState> leaseStates() {
      return leaseStates;
    }

    /** The number of facts of each kind. */
    SortedMap<String, Long> facts() {
      return facts;
    }

    /**
     * The metadata of a store with all these facts, at the start of the cluster {@code identity}.
     */
    StoreMeta meta(ClusterIdentity identity, NewEpoch start) {
      long revision = start.revision();
      long sidesHash = 0;
      for (Map.Entry<String, LeaseState> leaseState : leaseStates.entrySet()) {
        sidesHash += leaseState.getValue().hash(leaseState.getKey());
      }
      return new StoreMeta(
          NewEpoch.isTimed(header) ? Optional.empty() : Optional.of(identity),
          start.featureLevel(),
          revision,
          revision,
          header.storeTimeMillis(),
          new Usage(new TreeMap<>(facts), bytes),
          // Later than any revision at which policies may have been cached.
          facts.containsKey(KindNames.KIND) ? revision : 0,
          SessionUsage.NONE,
          hash + sidesHash,
          // Permissions are loaded only if they were ever changed.
          hasPermissions() ? revision : 0,
          0,
          PersistentMap.empty(),
          // The first leader sets the time, so a restore also ends a time that a wrong clock left.
          0,
          0);
    }

    static RestoreException wrong(SnapshotFact saved, String what) {
      return new RestoreException("cannot restore fact '%s': %s".formatted(saved.key(), what));
    }
  }
}
