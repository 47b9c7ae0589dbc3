// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Result;
import dev.stele.server.port.Membership;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs administrative changes to the permissions and the cluster: one line each, with the caller
 * and the change, and never with bodies or credentials. The leader logs them, because it knows the
 * outcome.
 */
public final class AdminLog {
  /** The maximum number of changes listed in one transaction's log line. */
  static final int NAMED_MAX = 10;

  private static final Logger LOG = LoggerFactory.getLogger(AdminLog.class);

  private AdminLog() {}

  /** Logs a completed membership change. */
  public static void changed(Principal caller, Membership.Change change) {
    log(
        caller,
        switch (change) {
          case Membership.Add add -> "add node " + add.id() + " at " + add.node().api();
          case Membership.Move move -> "move node " + move.id() + " to " + move.node().api();
          case Membership.Promote _ -> "promote node " + change.id();
          case Membership.Remove _ -> "remove node " + change.id();
          case Membership.Repair _ -> "repair node " + change.id();
          case Membership.Transfer _ -> "make node " + change.id() + " the leader";
        });
  }

  /**
   * Logs what {@code command} did to permissions or the cluster, unless it was refused or a retry.
   */
  static void decided(Principal caller, Command command, Result result) {
    List<String> changes = result instanceof Refusal ? List.of() : command.auditedChanges(result);
    if (!changes.isEmpty()) {
      int more = changes.size() - NAMED_MAX;
      String named = String.join(", ", more > 0 ? changes.subList(0, NAMED_MAX) : changes);
      log(caller, more > 0 ? named + " and " + more + " more" : named);
    }
  }

  private static void log(Principal caller, String what) {
    LOG.atInfo()
        .addKeyValue("by", caller.name())
        .addKeyValue("what", what)
        .log("an administrator changed permissions or the cluster");
  }
}
