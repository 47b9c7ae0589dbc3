// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.core.command.EntryEffects;
import dev.stele.server.core.kind.LeaseState;
import dev.stele.server.core.kind.Session;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.EntryProgress;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.model.SessionUsage;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.model.Usage;
import dev.stele.server.core.view.View;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.StateStore;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * The part of the history that one node has applied and not reclaimed. Changes are missing where a
 * real store would lack them.
 */
final class SimStore implements StateStore {
  private final Truth truth;
  long applied;
  long floor;
  long reclaimed;

  /** The changes that scans have passed, and those that they had to decode. */
  long scanned;

  long decoded;

  /** What happens while a reader holds its new snapshot. */
  Runnable afterSnapshot = () -> {};

  SimStore(Truth truth) {
    this.truth = truth;
  }

  @Override
  public View latest() {
    return snapshot();
  }

  @Override
  public Snapshot snapshot() {
    Snapshot snapshot = new Moment(applied, floor, reclaimed);
    afterSnapshot.run();
    return snapshot;
  }

  @Override
  public StoreMeta meta() {
    return meta(applied, floor);
  }

  private static StoreMeta meta(long revision, long floor) {
    return new StoreMeta(
        Optional.empty(), 1, revision, floor, 0, Usage.NONE, 0, SessionUsage.NONE, 0);
  }

  @Override
  public LogPosition applied() {
    return new LogPosition(1, applied);
  }

  @Override
  public LogPosition durable() {
    return applied();
  }

  @Override
  public void commit(LogPosition entry, EntryEffects effects) {
    throw new UnsupportedOperationException("the truth is written by itself");
  }

  @Override
  public void commitPart(EntryProgress progress, EntryEffects effects) {
    throw new UnsupportedOperationException("the truth is written by itself");
  }

  @Override
  public EntryProgress progress() {
    return EntryProgress.NONE;
  }

  @Override
  public long reclaimed() {
    return reclaimed;
  }

  @Override
  public boolean reclaim(long through, int maxChanges) {
    throw new UnsupportedOperationException("the simulation reclaims");
  }

  @Override
  public LogPosition flush() {
    return applied();
  }

  @Override
  public long historyBytesAfter(long revision) {
    return 0;
  }

  @Override
  public long sizeBytes() {
    return 0;
  }

  @Override
  public void close() {
    // Holds no resources.
  }

  private final class Moment implements Snapshot {
    private final long applied;
    private final long floor;
    private final long reclaimed;

    Moment(long applied, long floor, long reclaimed) {
      this.applied = applied;
      this.floor = floor;
      this.reclaimed = reclaimed;
    }

    @Override
    public LogPosition applied() {
      return new LogPosition(1, applied);
    }

    @Override
    public StoreMeta meta() {
      return SimStore.meta(applied, floor);
    }

    @Override
    public long reclaimed() {
      return reclaimed;
    }

    /**
     * Whether a change is after the reclaimed revision, or is a row that one of those changes
     * replaced.
     */
    private boolean isKept(Change change) {
      Position next = truth.of(change.key()).higherKey(change.at());
      return change.at().revision() > reclaimed || (next != null && next.revision() > reclaimed);
    }

    @Override
    public Optional<Row> row(Key key) {
      return row(truth.of(key));
    }

    private Optional<Row> row(NavigableMap<Position, Change> changes) {
      Map.Entry<Position, Change> last =
          changes.floorEntry(new Position(applied, Integer.MAX_VALUE));
      return Optional.ofNullable(last)
          .map(Map.Entry::getValue)
          .filter(change -> change.row() instanceof Fact || change.at().revision() > reclaimed)
          .map(Change::row);
    }

    @Override
    public void scan(KeyRange range, RowVisitor visitor) {
      for (Map.Entry<Key, NavigableMap<Position, Change>> key : truth.byKey().entrySet()) {
        Optional<Row> row = row(key.getValue());
        if (range.contains(key.getKey()) && row.isPresent() && !visitor.visit(row.get())) {
          return;
        }
      }
    }

    @Override
    public Optional<Change> change(Position position) {
      return Optional.ofNullable(truth.history().get(position))
          .filter(change -> position.revision() <= applied && isKept(change));
    }

    @Override
    public void scanChanges(Position from, ChangeVisitor visitor) {
      for (Change change : truth.history().tailMap(from, true).values()) {
        if (change.at().revision() > applied) {
          return;
        }
        if (change.at().revision() > reclaimed && !offer(change, visitor)) {
          return;
        }
      }
    }

    private boolean offer(Change change, ChangeVisitor visitor) {
      scanned++;
      Step step = visitor.preview(change.at(), change.key());
      if (step != Step.VISIT) {
        return step == Step.SKIP;
      }
      decoded++;
      return visitor.visit(change);
    }

    @Override
    public Optional<Row> before(Change change) {
      if (change.at().revision() > applied) {
        throw new IllegalStateException("the snapshot is older than " + change.at());
      }
      return Snapshot.super.before(change);
    }

    @Override
    public Optional<Session> session(SessionId id) {
      return Optional.empty();
    }

    @Override
    public Bytes reply(SessionId id, long sequence) {
      throw new UnsupportedOperationException("there are no sessions");
    }

    @Override
    public LeaseState leaseState(String name) {
      return LeaseState.NONE;
    }

    @Override
    public void scanBound(String name, Consumer<Key> visitor) {
      // There are no sessions.
    }

    @Override
    public void scanSessions(Optional<SessionId> after, Predicate<Session> visitor) {
      // There are no bindings.
    }

    @Override
    public void close() {
      // Holds no resources.
    }
  }
}
