// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.command;

import dev.stele.server.core.command.ClaimCommands.ClaimChanged;
import dev.stele.server.core.command.ClaimCommands.ClaimOwned;
import dev.stele.server.core.command.ClaimCommands.DrainClaim;
import dev.stele.server.core.command.ClaimCommands.EndDrain;
import dev.stele.server.core.command.ClaimCommands.NextClaim;
import dev.stele.server.core.command.ClaimCommands.ReleaseClaim;
import dev.stele.server.core.command.ClaimCommands.TakeOverClaim;
import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.ClusterCommands.ExpireSessions;
import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.command.FactCommands.Delete;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.LeaseCommands.AcquireLease;
import dev.stele.server.core.command.LeaseCommands.CheckpointLease;
import dev.stele.server.core.command.LeaseCommands.ExpireLease;
import dev.stele.server.core.command.LeaseCommands.HandOverLease;
import dev.stele.server.core.command.LeaseCommands.LeaseEnded;
import dev.stele.server.core.command.LeaseCommands.ReleaseLease;
import dev.stele.server.core.command.MemberCommands.DeregisterMember;
import dev.stele.server.core.command.MemberCommands.RegisterMember;
import dev.stele.server.core.command.MemberCommands.UpdateMember;
import dev.stele.server.core.kind.LeaseState.LeaseChanges;
import dev.stele.server.core.kind.Session.SessionChange;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.EntryProgress;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.view.View;
import java.util.ArrayList;
import java.util.List;

/**
 * A command in the log: its data, and the rule that decides it.
 *
 * <p>Every replica runs every rule, so a rule must be a pure function. A changed rule applies only
 * from a new feature level on: logs still contain entries that were decided by the old rule.
 */
public sealed interface Command
    permits FormCluster,
        Put,
        Delete,
        Txn,
        IdempotentWrite,
        CallerCommand,
        ExpireSessions,
        Compact,
        AcquireLease,
        ReleaseLease,
        HandOverLease,
        ExpireLease,
        CheckpointLease,
        RegisterMember,
        UpdateMember,
        DeregisterMember,
        NextClaim,
        TakeOverClaim,
        DrainClaim,
        ReleaseClaim,
        EndDrain,
        RaiseFeatureLevel {
  /** Decides this command on {@code view}. A refusal is a result and never an exception. */
  Decision decide(View view, Stamp stamp);

  /**
   * The bytes of the keys and bodies in the command, for queues and entries that are limited in
   * bytes.
   */
  long sizeBytes();

  /** An upper bound on the work of this command on any state: see {@link Weight}. */
  long weight();

  /** Approximately the most bytes of keys and bodies that the answer can have. */
  default long maxAnswerBytes() {
    return 0;
  }

  /**
   * What a command changes, and what its caller is told.
   *
   * @param result for the caller
   * @param changes all at one revision, in the order of their positions; empty if nothing changed
   * @param sessions changes of client sessions
   * @param leases changes of lease states and bindings
   * @param meta the store's numbers after the command
   * @param loadedBytes bytes of keys and bodies that the command had to read. They decide which
   *     commands of the entry are deferred ({@link
   *     dev.stele.server.core.model.Limits#ENTRY_LOADED_BYTES}). So the rules define what counts,
   *     and not what a replica has in its caches
   */
  record Decision(
      Result result,
      List<Change> changes,
      List<SessionChange> sessions,
      LeaseChanges leases,
      StoreMeta meta,
      long loadedBytes) {
    /** The command is refused and changes nothing. */
    static Decision refused(Refusal refusal, StoreMeta unchanged) {
      return unchanged(refusal, unchanged);
    }

    /** The command succeeds without changing anything. */
    static Decision unchanged(Result result, StoreMeta unchanged) {
      return unchanged(result, unchanged, 0);
    }

    static Decision unchanged(Result result, StoreMeta unchanged, long loadedBytes) {
      return new Decision(result, List.of(), List.of(), LeaseChanges.NONE, unchanged, loadedBytes);
    }
  }

  /** What the caller of a command is told. */
  sealed interface Result
      permits Refusal,
          FormCluster.Formed,
          Put.Written,
          Delete.Deleted,
          Txn.Ran,
          IdempotentWrite.Answered,
          AcquireLease.Acquired,
          HandOverLease.HandedOver,
          CheckpointLease.Checkpointed,
          LeaseEnded,
          RegisterMember.Registered,
          UpdateMember.Updated,
          ClaimOwned,
          ClaimChanged,
          ExpireSessions.Expired,
          Compact.Compacted,
          RaiseFeatureLevel.Raised,
          Deferred {}

  /**
   * The command was not decided, because the commands before it used up the work budget of the
   * entry. Nothing happened. The leader proposes it again in a later entry, and its caller is not
   * told.
   */
  record Deferred() implements Result {}

  /**
   * Decides a whole log entry in memory. Replicas use {@link EntryRun}, which can store it in
   * parts.
   */
  final class EntryApplier {
    private EntryApplier() {}

    /**
     * Decides {@code commands} on {@code base}, which stays as it is.
     *
     * @return what to store, in one step, and what to tell the callers
     */
    public static Decided decide(View base, Stamp stamp, List<Command> commands) {
      List<Result> results = new ArrayList<>(commands.size());
      EntryRun run = new EntryRun(base, stamp, EntryProgress.NONE);
      boolean isComplete;
      do {
        isComplete = run.decide(commands, results::add);
      } while (!isComplete);
      return new Decided(results, run.effects());
    }

    /**
     * @param results one for each command, in order
     */
    public record Decided(List<Result> results, EntryEffects effects) {}

    /**
     * What one log entry changes in the state.
     *
     * @param meta the store's numbers after the entry
     * @param changes of all its commands, in the order of their positions; may be empty
     * @param sessions changes of client sessions, one for each session
     * @param leases changes of lease states and bindings
     */
    public record EntryEffects(
        StoreMeta meta, List<Change> changes, List<SessionChange> sessions, LeaseChanges leases) {
      /** An entry that changes nothing but {@code meta}. */
      public static EntryEffects none(StoreMeta meta) {
        return new EntryEffects(meta, List.of(), List.of(), LeaseChanges.NONE);
      }
    }
  }
}
