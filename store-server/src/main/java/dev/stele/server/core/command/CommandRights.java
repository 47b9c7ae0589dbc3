// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.command;

import dev.stele.server.core.auth.Access;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.auth.Rights.Verdict;
import dev.stele.server.core.command.ClaimCommands.DrainClaim;
import dev.stele.server.core.command.ClaimCommands.EndDrain;
import dev.stele.server.core.command.ClaimCommands.NextClaim;
import dev.stele.server.core.command.ClaimCommands.ReleaseClaim;
import dev.stele.server.core.command.ClaimCommands.TakeOverClaim;
import dev.stele.server.core.command.ClusterCommands.ExpireSessions;
import dev.stele.server.core.command.ClusterCommands.FormCluster;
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
import dev.stele.server.core.command.Txn.Compare;
import dev.stele.server.core.command.Txn.Operation;
import dev.stele.server.core.kind.Leases;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.core.view.View;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Checks that a caller may do all of a command. Every replica does this on the state that the
 * commands before have left. So once a revocation is in the log, no later write of that caller
 * takes effect, whatever way it came.
 *
 * <p>A command without a caller counts as one of {@link Principal#ANONYMOUS}, except for those that
 * only the store itself proposes. The refusal names what is missing and nothing of the state.
 */
public final class CommandRights {
  private final Principal caller;
  private final Rights rights;

  /** Whether to look for what the mode {@code observe} lets through, too. */
  private final boolean observes;

  /** The first thing that the caller may not do. */
  private @Nullable Refusal refusal;

  /** The first thing that the caller could not do if the store enforced its rules. */
  private @Nullable Refusal observed;

  private CommandRights(Principal caller, Rights rights, boolean observes) {
    this.caller = caller;
    this.rights = rights;
    this.observes = observes;
  }

  /**
   * Decides {@code command} if the caller of {@code view} may do it. A command with a caller of its
   * own, and one that may have been decided before, check that themselves.
   */
  static Decision decide(View view, Stamp stamp, Command command) {
    boolean checksItself = command instanceof CallerCommand || command instanceof IdempotentWrite;
    Optional<Refusal> forbidden = checksItself ? Optional.empty() : refusal(view, command);
    return forbidden.isPresent()
        ? Decision.refused(forbidden.get(), view.meta())
        : command.decide(view, stamp);
  }

  /** Why the caller of {@code view} may not do {@code command}. Empty if it may. */
  static Optional<Refusal> refusal(View view, Command command) {
    return view.meta().hasPermissions()
        ? Optional.ofNullable(check(view, inLog(view), command, false).refusal)
        : Optional.empty();
  }

  /**
   * The same for the API listener, with what the mode {@code observe} lets through. It is not
   * replicated, so it applies denials strictly at every feature level.
   */
  static Optional<Objection> objection(View view, Command command) {
    if (!view.meta().hasPermissions()) {
      return Optional.empty();
    }
    CommandRights check = check(view, view.rights(view.caller()), command, true);
    return check.refusal != null
        ? Optional.of(new Objection(Verdict.REFUSED, check.refusal))
        : Optional.ofNullable(check.observed)
            .map(observed -> new Objection(Verdict.OBSERVED, observed));
  }

  /**
   * Whether the caller of {@code view} may be told what stands at {@code key}. A refusal tells
   * others at which revision it stands, and no more.
   */
  static boolean mayRead(View view, Key key) {
    return !view.meta().hasPermissions() || inLog(view).key(Access.READ, key) != Verdict.REFUSED;
  }

  private static Rights inLog(View view) {
    return view.granted(view.caller()).inLogAt(view.meta().featureLevel());
  }

  private static CommandRights check(View view, Rights rights, Command command, boolean observes) {
    CommandRights check = new CommandRights(view.caller(), rights, observes);
    check.command(command);
    return check;
  }

  private void command(Command command) {
    if (command instanceof Put put) {
      key(Access.WRITE, put.key(), "key");
      put.lease().ifPresent(lease -> lease(Access.WRITE, lease.name(), "lease"));
      guards(put.guards());
    } else if (command instanceof Delete delete) {
      range(Access.WRITE, delete.range(), "target");
      guards(delete.guards());
    } else if (command instanceof Txn txn) {
      txn(txn);
    } else if (command instanceof AcquireLease acquire) {
      lease(Access.WRITE, acquire.name(), "name");
    } else if (command instanceof ReleaseLease release) {
      lease(Access.WRITE, release.lease().name(), "lease");
    } else if (command instanceof HandOverLease handOver) {
      lease(Access.WRITE, handOver.lease().name(), "lease");
    } else if (command instanceof RegisterMember register) {
      member(KindNames.MEMBER + "/" + register.name(), "name");
      for (int i = 0; i < register.endpoints().size(); i++) {
        key(Access.WRITE, register.endpoints().get(i).key(), "endpoints[" + i + "]");
      }
    } else if (command instanceof UpdateMember update) {
      member(update.lease().name(), "lease");
    } else if (command instanceof DeregisterMember deregister) {
      member(deregister.lease().name(), "lease");
    } else {
      claimOrCluster(command);
    }
  }

  private void claimOrCluster(Command command) {
    if (command instanceof NextClaim next) {
      Bytes claims = Bytes.utf8(KindNames.CLAIM + "/" + next.pool() + "/");
      range(Access.WRITE, KeyRange.prefix(claims), "pool");
      lease(Access.WRITE, next.lease().name(), "lease");
    } else if (command instanceof TakeOverClaim takeOver) {
      key(Access.WRITE, takeOver.key(), "claim");
      lease(Access.WRITE, takeOver.lease().name(), "lease");
    } else if (command instanceof DrainClaim drain) {
      key(Access.WRITE, drain.key(), "claim");
    } else if (command instanceof ReleaseClaim release) {
      key(Access.WRITE, release.key(), "claim");
      lease(Access.WRITE, release.lease().name(), "lease");
    } else if (!isOfTheStore(command)) {
      // Compaction, feature levels, and whatever is added here without a line of its own.
      require(rights.cluster(Access.WRITE), "", "write cluster");
    }
  }

  /** Whether only the store itself proposes such commands. */
  private static boolean isOfTheStore(Command command) {
    return command instanceof FormCluster
        || command instanceof ExpireSessions
        || command instanceof ExpireLease
        || command instanceof CheckpointLease
        || command instanceof EndDrain;
  }

  /** Both branches count: which one runs would tell what the caller may not read. */
  private void txn(Txn txn) {
    guards(txn.guards());
    for (int i = 0; i < txn.compares().size(); i++) {
      Compare compare = txn.compares().get(i);
      key(Access.READ, compare.key(), "compares[" + i + "].key");
    }
    operations(txn.then(), "then");
    operations(txn.orElse(), "else");
  }

  private void operations(List<Operation> operations, String branch) {
    for (int i = 0; i < operations.size(); i++) {
      Operation operation = operations.get(i);
      String field = branch + "[" + i + "].";
      if (operation instanceof Operation.PutFact put) {
        key(Access.WRITE, put.key(), field + "put.key");
        put.lease().ifPresent(lease -> lease(Access.WRITE, lease.name(), field + "put.lease"));
      } else if (operation instanceof Operation.DeleteFacts delete) {
        range(Access.WRITE, delete.range(), field + "delete");
      } else if (operation instanceof Operation.GetFact get) {
        key(Access.READ, get.key(), field + "get");
      } else {
        range(Access.READ, ((Operation.ListFacts) operation).range(), field + "list");
      }
    }
  }

  private void guards(List<LeaseRef> guards) {
    for (int i = 0; i < guards.size(); i++) {
      lease(Access.READ, guards.get(i).name(), "guards[" + i + "]");
    }
  }

  /** The member {@code member/NAME} is bound to the lease of the same name. */
  private void member(String name, String field) {
    key(Access.WRITE, Key.trusted(Bytes.utf8(name)), field);
    lease(Access.WRITE, name, field);
  }

  private void lease(Access access, String name, String field) {
    key(access, Leases.key(name), field);
  }

  private void key(Access access, Key key, String field) {
    Verdict verdict = rights.key(access, key);
    if (counts(verdict)) {
      require(verdict, field, access.verb() + key);
    }
  }

  private void range(Access access, KeyRange range, String field) {
    Verdict verdict = rights.range(access, range);
    if (counts(verdict)) {
      require(verdict, field, access.verb() + "all of the range from " + range.from());
    }
  }

  private void require(Verdict verdict, String field, String what) {
    if (!counts(verdict)) {
      return;
    }
    Refusal found =
        Refusal.of(Reason.FORBIDDEN, field, rights.explain(caller.name() + " may not " + what));
    if (verdict == Verdict.REFUSED) {
      refusal = refusal == null ? found : refusal;
    } else {
      observed = observed == null ? found : observed;
    }
  }

  private boolean counts(Verdict verdict) {
    return verdict == Verdict.REFUSED || (observes && verdict == Verdict.OBSERVED);
  }

  /**
   * Something that the caller may not do.
   *
   * @param verdict never {@link Verdict#ALLOWED}
   * @param refusal that follows, or would follow in mode {@code enforce}
   */
  public record Objection(Verdict verdict, Refusal refusal) {}
}
