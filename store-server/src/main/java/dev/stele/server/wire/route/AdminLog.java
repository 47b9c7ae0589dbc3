// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.wire.route;

import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.FactCommands.Delete;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.IdempotentWrite;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.command.Txn;
import dev.stele.server.core.command.Txn.Operation;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.port.Membership;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs what administrators did to the permissions and the cluster: a line each, with who and what,
 * and never with bodies or credentials. The leader logs it, because it knows the outcome.
 */
public final class AdminLog {
  /** The most changes of one transaction that its line names. */
  static final int NAMED_MAX = 10;

  private static final Logger LOG = LoggerFactory.getLogger(AdminLog.class);

  private AdminLog() {}

  /** Logs a change of the cluster's nodes that is done. */
  public static void changed(Principal caller, Membership.Change change) {
    if (change instanceof Membership.Add add) {
      log(caller, "add node " + add.id() + " at " + add.node().api());
    } else if (change instanceof Membership.Promote) {
      log(caller, "promote node " + change.id());
    } else if (change instanceof Membership.Remove) {
      log(caller, "remove node " + change.id());
    } else {
      log(caller, "make node " + change.id() + " the leader");
    }
  }

  /**
   * Logs {@code command} if it changed permissions or the cluster.
   *
   * @param decided what came of it; nothing is logged of refusals and of repeated answers
   */
  static void decided(Principal caller, Command command, Result decided) {
    if (decided instanceof IdempotentWrite.Answered once) {
      if (!once.duplicate()) {
        decided(caller, ((IdempotentWrite) command).write(), once.result());
      }
    } else if (!(decided instanceof Refusal)) {
      List<String> changes = changes(command, decided);
      if (!changes.isEmpty()) {
        int more = changes.size() - NAMED_MAX;
        String named = String.join(", ", more > 0 ? changes.subList(0, NAMED_MAX) : changes);
        log(caller, more > 0 ? named + " and " + more + " more" : named);
      }
    }
  }

  private static List<String> changes(Command command, Result result) {
    List<String> changes = new ArrayList<>(0);
    if (command instanceof Put put) {
      put(put.key(), changes);
    } else if (command instanceof Delete delete) {
      delete(delete.range(), ((Delete.Deleted) result).count(), changes);
    } else if (command instanceof Txn txn) {
      Txn.Ran ran = (Txn.Ran) result;
      List<Operation> operations = ran.succeeded() ? txn.then() : txn.orElse();
      for (int i = 0; i < operations.size(); i++) {
        if (operations.get(i) instanceof Operation.PutFact put) {
          put(put.key(), changes);
        } else if (operations.get(i) instanceof Operation.DeleteFacts delete) {
          delete(delete.range(), ((Operation.DeleteDone) ran.answers().get(i)).count(), changes);
        }
      }
    } else if (command instanceof RaiseFeatureLevel raise) {
      changes.add("raise the feature level to " + raise.to());
    } else if (command instanceof Compact compact) {
      changes.add("compact through revision " + compact.revision());
    }
    return changes;
  }

  private static void put(Key key, List<String> changes) {
    if (key.kind().equals(KindNames.AUTH)) {
      changes.add("put " + key);
    }
  }

  private static void delete(KeyRange range, long count, List<String> changes) {
    if (count > 0 && Permissions.isInside(range)) {
      changes.add("delete " + count + " from " + range.from());
    }
  }

  private static void log(Principal caller, String what) {
    LOG.atInfo()
        .addKeyValue("by", caller.name())
        .addKeyValue("what", what)
        .log("an administrator changed something");
  }
}
