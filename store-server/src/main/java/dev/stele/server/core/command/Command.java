// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.command;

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
import dev.stele.server.core.command.LeaseCommands.ReleaseLease;
import dev.stele.server.core.command.MemberCommands.DeregisterMember;
import dev.stele.server.core.command.MemberCommands.RegisterMember;
import dev.stele.server.core.command.MemberCommands.UpdateMember;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.core.view.View;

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
   * The command was not decided, because the commands before it used up the work budget of the
   * entry. Nothing happened. The leader proposes it again in a later entry, and its caller is not
   * told.
   */
  record Deferred() implements Result {}
}
