// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.command;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.EtcdLimits;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Limits;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Checks an {@link EtcdTxn} without any state, in the order in which etcd reports errors. */
final class EtcdTxnCheck {
  /** The first violation. */
  private @Nullable Refusal refusal;

  private int parts;
  private int writeSteps;
  private boolean hasLongKey;

  private EtcdTxnCheck() {}

  static Optional<Refusal> violation(EtcdTxn txn, EtcdLimits limits) {
    EtcdTxnCheck check = new EtcdTxnCheck();
    check.shape(txn, limits.operations(), 1);
    if (check.refusal == null) {
      if (check.writeSteps > 1) {
        check.writes(txn);
      }
      check.size(txn, limits.requestBytes());
    }
    return Optional.ofNullable(check.refusal);
  }

  /** A nested transaction may have as many compares or steps as its ancestors have left. */
  private void shape(EtcdTxn txn, int allowed, int depth) {
    int used = Math.max(txn.compares().size(), Math.max(txn.then().size(), txn.orElse().size()));
    parts += txn.compares().size() + txn.then().size() + txn.orElse().size();
    if (used > allowed) {
      tooMany(used + " compares or operations in a branch", allowed);
    } else if (parts > Limits.ETCD_TXN_MAX_PARTS) {
      tooMany(parts + " or more compares and operations in total", Limits.ETCD_TXN_MAX_PARTS);
    } else if (depth > Limits.ETCD_TXN_MAX_DEPTH) {
      tooMany(depth + " or more levels", Limits.ETCD_TXN_MAX_DEPTH);
    } else {
      for (int i = 0; i < txn.compares().size(); i++) {
        key(txn.compares().get(i).key());
      }
      for (int i = 0; i < txn.then().size(); i++) {
        shape(txn.then().get(i), allowed - used, depth);
      }
      for (int i = 0; i < txn.orElse().size(); i++) {
        shape(txn.orElse().get(i), allowed - used, depth);
      }
    }
  }

  private void shape(EtcdStep step, int allowed, int depth) {
    switch (step) {
      case EtcdStep.Put put -> {
        writeSteps++;
        key(put.key());
        hasLongKey |= !EtcdKeys.fits(put.key());
        if (put.ignoreValue() && put.value().length() > 0) {
          refuse(EtcdRefusal.VALUE_PROVIDED, "value", "a put with ignore_value has a value");
        }
        if (put.ignoreLease() && put.lease() != EtcdKeys.NO_LEASE) {
          refuse(EtcdRefusal.LEASE_PROVIDED, "lease", "a put with ignore_lease has a lease");
        }
      }
      case EtcdStep.Delete delete -> {
        writeSteps++;
        key(delete.key());
      }
      case EtcdStep.Range range -> key(range.key());
      case EtcdTxn nested -> shape(nested, allowed, depth + 1);
    }
  }

  private void key(Bytes key) {
    if (key.length() == 0) {
      refuse(EtcdRefusal.EMPTY_KEY, "key", "key is empty");
    }
  }

  private void size(EtcdTxn txn, int maxBytes) {
    if (hasLongKey) {
      refuse(
          EtcdRefusal.REQUEST_TOO_LARGE,
          "key",
          "key has more than " + Limits.ETCD_NAME_MAX_BYTES + " bytes after encoding");
    }
    long bytes = txn.sizeBytes();
    if (bytes > maxBytes) {
      refuse(
          EtcdRefusal.REQUEST_TOO_LARGE,
          "value",
          "the request has " + bytes + " bytes of keys and values, but the limit is " + maxBytes);
    }
  }

  /** What a step may write. Only one branch of a transaction runs, so the two may overlap. */
  private Writes writes(EtcdStep step) {
    Writes writes = new Writes();
    switch (step) {
      case EtcdStep.Put put -> writes.puts.add(EtcdKeys.encode(put.key()));
      case EtcdStep.Delete delete -> writes.deletes.add(delete.range());
      case EtcdStep.Range _ -> {}
      case EtcdTxn txn -> {
        writes.add(writes(txn.then()));
        writes.add(writes(txn.orElse()));
      }
    }
    return writes;
  }

  private Writes writes(List<EtcdStep> branch) {
    Writes all = new Writes();
    for (EtcdStep step : branch) {
      Writes own = writes(step);
      boolean deletesPut = own.deletesPutOf(all) || all.deletesPutOf(own);
      int puts = all.puts.size() + own.puts.size();
      all.add(own);
      if (deletesPut || all.puts.size() < puts) {
        refuse(EtcdRefusal.DUPLICATE_KEY, "key", "a key is put twice, or put and deleted");
      }
    }
    return all;
  }

  private void tooMany(String actual, int limit) {
    refuse(
        EtcdRefusal.TOO_MANY_OPERATIONS,
        "",
        "the transaction has " + actual + ", but the limit is " + limit);
  }

  private void refuse(EtcdRefusal why, String field, String message) {
    if (refusal == null) {
      refusal = why.refusal(field, message);
    }
  }

  private static final class Writes {
    private final NavigableSet<Key> puts = new TreeSet<>();
    private final List<KeyRange> deletes = new ArrayList<>();

    void add(Writes more) {
      puts.addAll(more.puts);
      deletes.addAll(more.deletes);
    }

    boolean deletesPutOf(Writes other) {
      for (KeyRange range : deletes) {
        Key first = other.puts.ceiling(Key.trusted(range.from()));
        if (first != null && range.contains(first)) {
          return true;
        }
      }
      return false;
    }
  }
}
