// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.snapshot;

import com.google.protobuf.ByteString;
import dev.stele.server.api.etcd.EtcdError;
import dev.stele.server.api.etcd.EtcdErrors;
import dev.stele.server.api.etcd.KeyValues;
import dev.stele.server.api.etcd.snapshot.EtcdSnapshotWriter.Lease;
import dev.stele.server.core.kind.Leases;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdHead;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.view.EtcdReader;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.StateStore;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.ServerContext;
import io.grpc.Status;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The etcd keys and leases at one revision, for the duration of a snapshot. It pins history, but
 * keeps a storage snapshot open only between two {@link #pause}s. Used by one thread.
 */
final class SnapshotSource implements EtcdSnapshotWriter.Source, Closeable {
  static final int SORT_BYTES = 2 << 20;

  /** Keys that are read from one storage snapshot: at most 1 MiB of them. */
  private static final int PAGE_KEYS = 256;

  /** A node that is low on disk space still sorts this much. */
  private static final long LOW_DISK_BYTES = 16 << 20;

  private final ServerContext context;
  private final KeySorter sorter;
  private final Runnable check;
  private final List<Lease> leases = new ArrayList<>();
  private Runnable releaseHistory = () -> {};
  private StateStore.@Nullable Snapshot open;
  private long revision;
  private boolean isWholeStore;
  private Optional<SteleOrigin> origin = Optional.empty();

  /**
   * @param check throws if the work must stop
   */
  SnapshotSource(ServerContext context, Path scratch, Runnable check) throws IOException {
    this.context = context;
    this.check = check;
    sorter = new KeySorter(scratch, SORT_BYTES, EtcdSnapshotWriter.ORDER);
  }

  /**
   * Chooses the revision, and sorts its keys.
   *
   * @param authorize throws unless the caller may read that state, and returns whether it may also
   *     read the permissions
   */
  void index(Predicate<StateStore.Snapshot> authorize) throws IOException {
    revision = context.store().meta().revision();
    pause();
    StateStore.Snapshot first = snapshot();
    boolean mayReadPermissions = authorize.test(first);
    if (first.meta().identity().isPresent()) {
      origin = Optional.of(SteleOrigin.of(first, mayReadPermissions));
    }
    revision = first.meta().revision();
    first.scanFacts(EtcdKeys.LEASES, this::addLease);
    isWholeStore =
        origin.filter(SteleOrigin::hasAllPermissions).isPresent()
            && first.meta().usage().byKind().entrySet().stream().allMatch(this::isSaved);
    List<EtcdHead> page = new ArrayList<>();
    KeyRange rest = EtcdKeys.ALL;
    do {
      page.clear();
      reader().heads(rest, head -> page.add(head) && page.size() < PAGE_KEYS);
      pause();
      for (EtcdHead head : page) {
        sorter.add(new KeyEntry(KeyValues.of(head, Bytes.EMPTY), 0, head.bodyLength()));
      }
      requireDiskSpace();
      rest = page.isEmpty() ? rest : rest.after(page.get(page.size() - 1).key());
    } while (page.size() == PAGE_KEYS);
  }

  private boolean addLease(Row row) {
    long id = EtcdKeys.leaseId(row.key().name());
    if (row instanceof Fact lease && id != EtcdKeys.NO_LEASE) {
      leases.add(new Lease(id, (Leases.record(lease).ttlMillis() + 999) / 1_000));
    }
    return true;
  }

  /** Permissions are saved in the {@link SteleOrigin}. */
  private boolean isSaved(Map.Entry<String, Long> factsOfKind) {
    return switch (factsOfKind.getKey()) {
      case KindNames.ETCD, KindNames.AUTH -> true;
      case KindNames.LEASE -> factsOfKind.getValue() == leases.size();
      default -> factsOfKind.getValue() == 0;
    };
  }

  private void requireDiskSpace() {
    if (sorter.diskBytes() > LOW_DISK_BYTES && context.alarms().isRaised(Alarm.DISK_LOW)) {
      throw new RefusedException(
          EtcdErrors.verbatim(
              Reason.STORE_FULL,
              Status.Code.RESOURCE_EXHAUSTED,
              "stele: this node is too low on disk space to sort its keys: use another node"));
    }
  }

  /** The heap that reading the sorted keys needs. */
  long mergeBytes() {
    return sorter.cursorBytes();
  }

  /** Whether the store has no native facts, so that this snapshot is a backup of it. */
  boolean isWholeStore() {
    return isWholeStore;
  }

  /** Closes the storage snapshot, and renews the hold on history, which lasts only a minute. */
  void pause() {
    closeSnapshot();
    Runnable previous = releaseHistory;
    releaseHistory = context.watches().holdHistory(revision);
    previous.run();
    check.run();
    if (context.alarms().isRaised(Alarm.CORRUPT)) {
      throw new RefusedException(
          Reason.CORRUPT, "", "this node's state is corrupt: use another node");
    }
  }

  private StateStore.Snapshot snapshot() {
    if (open == null) {
      open = context.store().snapshot();
    }
    return open;
  }

  private EtcdReader reader() {
    return snapshot()
        .etcdBefore(Position.behind(revision))
        .orElseThrow(EtcdError.COMPACTED::exception);
  }

  @Override
  public long revision() {
    return revision;
  }

  @Override
  public Optional<SteleOrigin> origin() {
    return origin;
  }

  @Override
  public List<Lease> leases() {
    return leases;
  }

  @Override
  public KeyEntry.Cursor keys() throws IOException {
    KeyEntry.Cursor sorted = sorter.read();
    long[] count = {0};
    return () -> {
      // The layout pass sends nothing, so nothing else would renew the hold.
      if (++count[0] % (64 * PAGE_KEYS) == 0) {
        pause();
      }
      return sorted.next();
    };
  }

  @Override
  public ByteString value(KeyEntry key) {
    Key fact = EtcdKeys.encode(KeyValues.bytes(key.head().getKey()));
    return KeyValues.wire(reader().fact(fact).orElseThrow().body());
  }

  private void closeSnapshot() {
    if (open != null) {
      open.close();
      open = null;
    }
  }

  @Override
  public void close() throws IOException {
    closeSnapshot();
    releaseHistory.run();
    sorter.close();
  }
}
