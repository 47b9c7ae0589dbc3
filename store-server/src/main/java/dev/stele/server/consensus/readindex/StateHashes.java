// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.readindex;

import dev.stele.server.core.command.EntryEffects;
import dev.stele.server.core.model.EntryProgress;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.ChangeListener;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.PeerQueries.HashAnswer;
import dev.stele.server.port.PeerQueries.HashUnknown;
import dev.stele.server.port.PeerQueries.StateHash;
import dev.stele.server.port.ReadIndex.Admission;
import dev.stele.server.port.ReadIndex.Denied;
import dev.stele.server.port.TracedRevision;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * The state's hash at each of the last applied indexes, so that replicas can be compared at an
 * index that all of them have passed.
 *
 * <p>One thread records, any thread asks.
 */
public final class StateHashes {
  /** The number of entries retained, at 24 bytes each: a few seconds' worth on a busy cluster. */
  public static final int REMEMBERED = 32_768;

  private final AppliedIndex applied;
  private final long[] indexes = new long[REMEMBERED];
  private final long[] revisions = new long[REMEMBERED];
  private final long[] hashes = new long[REMEMBERED];
  private long recorded;

  public StateHashes(AppliedIndex applied) {
    this.applied = applied;
  }

  /**
   * The state after the entry at {@code index} is the one of {@code meta}; indexes only grow. To be
   * called before the index counts as applied.
   */
  public synchronized void record(long index, StoreMeta meta) {
    int at = (int) (recorded % REMEMBERED);
    indexes[at] = index;
    revisions[at] = meta.revision();
    hashes[at] = meta.stateHash();
    recorded++;
  }

  /**
   * The hash at {@code index}, once it is applied; never completes exceptionally.
   *
   * @param deadlineNanos on the node's ticker
   */
  public CompletableFuture<HashAnswer> at(long index, long deadlineNanos) {
    return applied
        .awaitIndex(index, deadlineNanos)
        .thenApply(admission -> answer(index, admission));
  }

  private HashAnswer answer(long index, Admission admission) {
    return admission instanceof Denied denied
        ? new HashUnknown(denied.message())
        : remembered(index);
  }

  /**
   * Takes the last index that was recorded up to {@code index}: entries in between did not change
   * the state.
   */
  public synchronized HashAnswer remembered(long index) {
    long oldest = Math.max(0, recorded - REMEMBERED);
    long low = oldest;
    long high = recorded - 1;
    while (low <= high) {
      long middle = (low + high) >>> 1;
      if (indexes[(int) (middle % REMEMBERED)] <= index) {
        low = middle + 1;
      } else {
        high = middle - 1;
      }
    }
    if (high < oldest) {
      return new HashUnknown("this node no longer has its state hash for index " + index);
    }
    int at = (int) (high % REMEMBERED);
    return new StateHash(revisions[at], hashes[at]);
  }

  /**
   * Notifies the rest of the node of each applied entry, once its outcome is visible. Callers
   * waiting for the entry are released last, so that all other components know of it when they
   * continue.
   */
  public record AfterCommit(
      StateHashes hashes, List<ChangeListener> listeners, AppliedIndex applied) {
    /** Reports the store's position at startup. */
    public void begunAt(LogPosition position, StoreMeta meta, EntryProgress progress) {
      // A state that includes part of the next entry differs from the other replicas' state at this
      // position.
      if (progress.equals(EntryProgress.NONE)) {
        hashes.record(position.index(), meta);
      }
      applied.advanced(position, meta.revision());
    }

    /**
     * The entry at {@code position} was committed to the store.
     *
     * @param stored the metadata that the store now reports. Replicas compare that, not the values
     *     that were passed to the store
     */
    public void committed(LogPosition position, EntryEffects effects, StoreMeta stored) {
      hashes.record(position.index(), stored);
      changed(effects);
      applied.advanced(position, effects.meta().revision());
    }

    /** The next commit has a revision of a traced write. */
    public void traced(TracedRevision traced) {
      listeners.forEach(listener -> listener.traced(traced));
    }

    /** An entry, or a part of one, was committed to the store. */
    public void changed(EntryEffects effects) {
      for (int i = 0; i < listeners.size(); i++) {
        ChangeListener listener = listeners.get(i);
        listener.committed(effects.changes(), effects.meta());
      }
    }
  }
}
