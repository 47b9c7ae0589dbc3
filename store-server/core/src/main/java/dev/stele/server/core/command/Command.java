// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.command;

import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.model.Footprint;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.core.view.View;
import dev.stele.server.core.view.Weight;
import java.util.List;

/**
 * A command in the log: its data, the rule that decides it, and what the other parts of the server
 * need to know about it. Those parts call these methods and never test a command's type.
 *
 * <p>Every replica runs every rule, so a rule must be a pure function. A changed rule applies only
 * from a new feature level on: logs still contain entries that were decided by the old rule.
 */
public sealed interface Command
    permits ClientWrite,
        InternalCommand,
        RaiseFeatureLevel,
        IdempotentWrite,
        CallerCommand,
        EtcdTxn,
        EtcdCompact {
  /** Decides this command on {@code view}. A refusal is a result and never an exception. */
  Decision decide(View view, Stamp stamp);

  /** Names each permission that the caller needs. This is part of the rule. */
  void requirePermissions(CommandRights rights);

  /** What the leader checks before it proposes the command. */
  Footprint footprint();

  /**
   * Whether it may change the policies, permissions or quotas by which the leader checks writes.
   * The leader reads those from its applied state, so only the leader acknowledges such a command.
   */
  default boolean changesRules() {
    return footprint().writesRules();
  }

  /** Whether {@code result} answers the caller. Otherwise the leader proposes the write again. */
  default boolean isFinal(Result result) {
    return true;
  }

  /** The bytes of the keys and bodies in the command. */
  long sizeBytes();

  /** An upper bound on the work of this command on any state: see {@link Weight}. */
  long weight();

  /** The size limit of a log entry that holds only this command. */
  default int maxEntryBytes() {
    return Limits.ENTRY_MAX_BYTES;
  }

  /** The approximate maximum size of the keys and bodies in the result. */
  default long maxAnswerBytes() {
    return 0;
  }

  /**
   * Describes what the command did to permissions or the cluster, for the audit log.
   *
   * @param result of this command; not a refusal
   */
  default List<String> auditedChanges(Result result) {
    return List.of();
  }

  /**
   * The command was not decided, because the commands before it used up the work budget of the
   * entry. The leader proposes it again in a later entry, and the caller does not notice.
   */
  record Deferred() implements Result {}
}
