// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.check;

import dev.stele.jepsen.check.Checker.Limits;
import dev.stele.jepsen.check.Verdict.Findings;
import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.history.Action.Change;
import dev.stele.jepsen.history.Operation;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Checks that a revoked permission is gone. Whatever response it received, a caller changes nothing
 * above the revision of its revocation until the permission is granted again. No read that starts
 * after the acknowledged revocation succeeds, and no read returns anything newer than the
 * revocation. A grant takes effect immediately.
 *
 * <p>The store's own history shows when each permission was granted and revoked. It is read at the
 * end, so it includes changes whose responses were lost.
 */
public final class RightsChecker implements Checker {
  private static final String GRANT = "grant/";
  private static final String FORBIDDEN = "FORBIDDEN";

  @Override
  public String name() {
    return "rights";
  }

  @Override
  public boolean appliesTo(Operation operation) {
    return operation.action() instanceof Action.Permit;
  }

  @Override
  public Verdict check(List<Operation> history, Limits limits) {
    Map<String, Standing> callers = standings(history);
    if (callers.isEmpty()) {
      return new Verdict.Unknown("the store's own history of permissions was not read at the end");
    }
    Findings findings = new Findings();
    Map<String, Operation> writes = new HashMap<>();
    for (Operation operation : history) {
      if (operation.action() instanceof Action.Write write) {
        writes.put(write.key() + "=" + write.value(), operation);
      }
      Standing standing = callers.get(caller(operation.action()));
      if (standing != null) {
        standing.check(operation, findings);
      }
    }
    for (Operation operation : history) {
      if (operation.action() instanceof Action.Commit commit) {
        checkApplied(commit, operation, callers, writes, findings);
      }
    }
    return findings.verdict();
  }

  private static Map<String, Standing> standings(List<Operation> history) {
    Map<String, Standing> callers = new TreeMap<>();
    for (Operation operation : history) {
      if (operation.action() instanceof Action.Commit commit) {
        for (Change change : commit.changes()) {
          if (change.key().startsWith(GRANT) && change.value() != null) {
            callers
                .computeIfAbsent(change.key().substring(GRANT.length()), Standing::new)
                .add(commit.revision(), change.value());
          }
        }
      }
    }
    history.stream()
        .sorted(Comparator.comparingLong(Operation::call))
        .forEach(operation -> {
          if (operation.action() instanceof Action.Permit permit
              && callers.containsKey(permit.caller())) {
            callers.get(permit.caller()).reported(permit, operation);
          }
        });
    return callers;
  }

  /** The caller whose keys an operation accesses; empty for other operations. */
  private static String caller(Action action) {
    return switch (action) {
      case Action.Write write -> owner(write.key());
      case Action.Read read -> owner(read.key());
      case Action.ReadLocal read -> owner(read.key());
      default -> "";
    };
  }

  private static String owner(String key) {
    return key.substring(0, Math.max(0, key.indexOf('/')));
  }

  /** Finds changes for which the caller may have received no response. */
  private static void checkApplied(
      Action.Commit commit,
      Operation reported,
      Map<String, Standing> callers,
      Map<String, Operation> writes,
      Findings findings) {
    for (Change change : commit.changes()) {
      Standing standing = callers.get(owner(change.key()));
      if (standing != null && !standing.allowsChangeAt(commit.revision())) {
        Operation write = writes.getOrDefault(change.key() + "=" + change.value(), reported);
        if (!write.isOk()) {
          findings.add(
              "applied after the revocation", standing.says(commit.revision()), write, reported);
        }
      }
    }
  }

  /** When one caller had its permission. */
  private static final class Standing {
    private final String caller;

    /** Keyed by the revision at which it takes effect. */
    private final TreeMap<Long, Permitted> permitted = new TreeMap<>();

    /** Those that were acknowledged. */
    private final List<Operation> acknowledged = new ArrayList<>();

    /**
     * @param number of the change
     */
    private record Permitted(long number, boolean allowed) {}

    private final Map<Long, Operation> calls = new HashMap<>();

    Standing(String caller) {
      this.caller = caller;
    }

    /** Adds a change as the store has it: its number, a dash, and whether it allows anything. */
    void add(long revision, String value) {
      int dash = value.indexOf('-');
      permitted.put(
          revision,
          new Permitted(
              Long.parseLong(value.substring(0, dash)),
              Boolean.parseBoolean(value.substring(dash + 1))));
    }

    void reported(Action.Permit permit, Operation operation) {
      calls.put(permit.number(), operation);
      if (operation.isOk()) {
        acknowledged.add(operation);
      }
    }

    /** Whether a change at {@code revision} can be the caller's. */
    boolean allowsChangeAt(long revision) {
      Map.Entry<Long, Permitted> before = permitted.lowerEntry(revision);
      return before == null || before.getValue().allowed();
    }

    String says(long revision) {
      return caller
          + " lost its right at revision "
          + permitted.lowerKey(revision)
          + " and changed something at "
          + revision;
    }

    void check(Operation operation, Findings findings) {
      if (operation.action() instanceof Action.Write) {
        if (operation.isOk() && !allowsChangeAt(operation.revision())) {
          findings.add("acknowledged after the revocation", says(operation.revision()), operation);
        }
      } else if (operation.isOk()) {
        checkRead(operation, findings);
      }
      boolean local = operation.action() instanceof Action.ReadLocal;
      if (isRefusal(operation) && !local && !mayHave(false, known(operation), operation)) {
        findings.add(
            "refused although it was allowed",
            caller + " had its right since revision " + permitted.floorKey(known(operation)),
            operation);
      }
    }

    private static boolean isRefusal(Operation operation) {
      String error = operation.error();
      return error != null && error.startsWith(FORBIDDEN);
    }

    private void checkRead(Operation read, Findings findings) {
      boolean local = read.action() instanceof Action.ReadLocal;
      long shown =
          local
              ? ((Action.ReadLocal) read.action()).modified()
              : ((Action.Read) read.action()).modified();
      // A response from a lagging node may be arbitrarily stale.
      long from = local ? shown : Math.max(shown, known(read));
      if (!mayHave(true, from, read)) {
        findings.add(
            "read after the revocation",
            caller + " had no right since revision " + permitted.floorKey(from),
            read);
      }
    }

    /** The last permission change that was acknowledged when {@code operation} began; or 0. */
    private long known(Operation operation) {
      long revision = 0;
      for (Operation permit : acknowledged) {
        if (permit.call() > operation.call()) {
          break;
        }
        if (permit.isBefore(operation)) {
          revision = Math.max(revision, permit.revision());
        }
      }
      return revision;
    }

    /**
     * Whether the caller may have been allowed (or denied) at a revision that is at least {@code
     * from} and existed before {@code operation} ended.
     */
    private boolean mayHave(boolean allowed, long from, Operation operation) {
      Map.Entry<Long, Permitted> standing = permitted.floorEntry(from);
      if (standing == null || standing.getValue().allowed() == allowed) {
        return true;
      }
      for (Permitted later : permitted.tailMap(from, false).values()) {
        Operation call = calls.get(later.number());
        if (call != null && call.call() > operation.end()) {
          return false;
        }
        if (later.allowed() == allowed) {
          return true;
        }
      }
      return false;
    }
  }
}
