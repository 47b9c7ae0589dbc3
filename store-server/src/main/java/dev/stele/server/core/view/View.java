// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.view;

import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.kind.KindPolicy;
import dev.stele.server.core.kind.KindPolicy.KindPolicyCodec;
import dev.stele.server.core.kind.LeaseState;
import dev.stele.server.core.kind.PoolRange;
import dev.stele.server.core.kind.PoolRange.ListedItems;
import dev.stele.server.core.kind.Session;
import dev.stele.server.core.kind.Session.SessionId;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.MalformedException;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.view.PoolIndex.ItemOrder;
import dev.stele.server.core.view.PoolIndex.KeptTally;
import java.util.Collections;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;

/** The state of the store at one moment, as commands and reads see it. */
public interface View {
  StoreMeta meta();

  /** The caller whose command is decided on this view. */
  default Principal caller() {
    return Principal.ANONYMOUS;
  }

  /** The meter that pays for the work on this view. */
  default WorkMeter meter() {
    return WorkMeter.NONE;
  }

  /**
   * What callers may do. This default reads all facts that say so; implementations that keep the
   * result return that.
   */
  default Permissions permissions() {
    Permissions[] all = {Permissions.NONE};
    if (meta().authRevision() > 0) {
      scan(
          Permissions.KEYS,
          row -> {
            all[0] = all[0].after(row);
            return true;
          });
    }
    return all[0];
  }

  /** What {@code caller} may do. */
  default Rights rights(Principal caller) {
    return permissions().of(caller).at(meta().featureLevel());
  }

  /** What {@code caller} may do at the highest feature level. Implementations may cache it. */
  default Rights granted(Principal caller) {
    return permissions().of(caller);
  }

  /**
   * The fact or the tombstone of {@code key}. Empty if the key was never written. A tombstone that
   * compaction has passed may be there or not: see {@link #standing}.
   */
  Optional<Row> row(Key key);

  /**
   * The fact of {@code key}, or its tombstone if compaction has not passed it. This is the same at
   * all replicas, however much history each of them has deleted.
   */
  default Optional<Row> standing(Key key) {
    Optional<Row> row = row(key);
    return row.isPresent() && row.get().compacted(meta().floor()) ? Optional.empty() : row;
  }

  /**
   * Shows the rows of {@code range} to {@code visitor}, with tombstones, in key order, until it
   * returns false.
   */
  void scan(KeyRange range, RowVisitor visitor);

  /** The client session {@code id}, if the store remembers it. */
  Optional<Session> session(SessionId id);

  /**
   * Loads the reply to the write {@code sequence} of the session {@code id}. For replies that
   * {@link #session} returns without their bytes.
   */
  Bytes reply(SessionId id, long sequence);

  /**
   * What the store keeps for the lease {@code name} outside its fact. {@link LeaseState#NONE} if
   * there is nothing.
   */
  LeaseState leaseState(String name);

  /** Shows the keys of the facts that are bound to the lease {@code name}, in order. */
  void scanBound(String name, Consumer<Key> visitor);

  /**
   * The index of the claims of {@code pool}. It is empty if neither the pool nor such claims exist.
   * This default builds the index from all claims; implementations that maintain an index return
   * that. The result is valid until this view changes.
   */
  default PoolTally pool(String pool) {
    return KeptTally.of(this, pool);
  }

  /** The fact of {@code key}, if there is one. */
  default Optional<Fact> fact(Key key) {
    Optional<Row> row = row(key);
    return row.isPresent() && row.get() instanceof Fact fact ? Optional.of(fact) : Optional.empty();
  }

  /** Receives rows in key order. */
  @FunctionalInterface
  interface RowVisitor {
    /** Returns whether the scan should continue. */
    boolean visit(Row row);
  }

  /** The changes that led to the state of a view. */
  interface History {
    /**
     * The change at {@code position}. Empty if there is none. Changes below the floor may be there
     * or not, except for those that changes above the floor lead to: see {@link #before}.
     */
    Optional<Change> change(Position position);

    /**
     * Shows the changes from {@code from} on to {@code visitor}, in order, until it returns false.
     * It shows all changes after the revision through which history was reclaimed, and none before.
     */
    void scanChanges(Position from, ChangeVisitor visitor);

    /**
     * The change at {@code position}, which must exist.
     *
     * @throws IllegalStateException if it does not
     */
    default Change required(Position position) {
      return change(position)
          .orElseThrow(() -> new IllegalStateException("history has a hole at " + position));
    }

    /**
     * The row that {@code change} replaced. Empty if there was none, as far as anybody may read.
     * {@code change} must be newer than the revision through which history was reclaimed. The row
     * can be found however old it is: where history may have lost the change before, it stores the
     * replaced row with this one.
     */
    default Optional<Row> before(Change change) {
      return change.previous().equals(Position.NONE)
          ? Optional.empty()
          : Optional.of(required(change.previous()).row());
    }

    /** Receives changes in order. */
    @FunctionalInterface
    interface ChangeVisitor {
      /** Returns whether the scan should continue. */
      boolean visit(Change change);
    }
  }

  /**
   * An index of the claims of one pool. Everything in it follows from the facts of kind {@code
   * claim}; it saves counting them.
   */
  interface PoolTally {
    /** The range of the pool. {@link ListedItems} if there is no such pool. */
    PoolRange range();

    /**
     * The first idle claim after {@code after}, in {@link ItemOrder}. The first of all if {@code
     * after} is empty.
     */
    Optional<Key> nextIdle(Optional<Key> after);

    /**
     * The claim key of the first item after {@code after} in the pool's range that has no claim.
     * The first of all if {@code after} is empty.
     */
    Optional<Key> nextUnlisted(Optional<Key> after);

    /** The number of claims in any state. */
    long claims();

    /** The number of claims that are owned, draining or not. */
    long owned();

    /** The number of claims that {@code owner} owns. */
    long ownedBy(String owner);
  }

  /** Policies of kinds. */
  public static final class Kinds {
    // Every put asks for a policy.
    private static final Optional<KindPolicy> OF_KINDS = Optional.of(KindPolicy.OF_KINDS);
    private static final Optional<KindPolicy> OF_PERMISSIONS =
        Optional.of(KindPolicy.OF_PERMISSIONS);
    private static final Optional<KindPolicy> STANDARD = Optional.of(KindPolicy.STANDARD);

    private Kinds() {}

    /**
     * The policy of {@code kind}: its fact, or the standard policy of a built-in kind. Empty if the
     * kind is unknown or does not accept puts.
     */
    public static Optional<KindPolicy> policy(View view, String kind) {
      if (kind.equals(KindNames.KIND)) {
        return OF_KINDS;
      }
      if (kind.equals(KindNames.AUTH) && view.meta().hasPermissions()) {
        return OF_PERMISSIONS;
      }
      // Most stores have no policy facts, and every put asks.
      if (view.meta().kindsRevision() > 0) {
        Optional<Fact> fact = view.fact(key(kind));
        if (fact.isPresent()) {
          return Optional.of(decode(fact.get()));
        }
      }
      return standard(kind);
    }

    /** The policy of {@code kind} if it has no policy fact. Only built-in kinds have one. */
    public static Optional<KindPolicy> standard(String kind) {
      return KindNames.BUILT_IN.contains(kind) ? STANDARD : Optional.empty();
    }

    /** The policies of all kinds that accept puts, except for the kind of policies itself. */
    public static SortedMap<String, KindPolicy> all(View view) {
      SortedMap<String, KindPolicy> all = new TreeMap<>();
      KindNames.BUILT_IN.forEach(kind -> all.put(kind, KindPolicy.STANDARD));
      view.scan(
          KeyRange.prefix(Bytes.utf8(KindNames.KIND + "/")),
          row -> {
            if (row instanceof Fact fact) {
              all.put(fact.key().name(), decode(fact));
            }
            return true;
          });
      return Collections.unmodifiableSortedMap(all);
    }

    /** The key of the policy of {@code kind}. */
    public static Key key(String kind) {
      return Key.of(KindNames.KIND + "/" + kind);
    }

    private static KindPolicy decode(Fact fact) {
      try {
        return KindPolicyCodec.decode(fact.body());
      } catch (MalformedException e) {
        throw new IllegalStateException("the policy " + fact.key() + " can't be read", e);
      }
    }
  }
}
