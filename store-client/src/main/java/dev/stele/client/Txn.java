// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * A transaction: if all conditions hold, one list of operations runs, otherwise another. It is
 * atomic: all changes take effect at one revision, or none does.
 *
 * <pre>{@code
 * TxnResult result = facts.txn()
 *     .when(Compare.absent(key))
 *     .then(Operation.put(key, body))
 *     .orElse(Operation.get(key))
 *     .commit().join();
 * }</pre>
 *
 * <p>At most 128 conditions, 128 operations in each list, and 512 KiB in total. Not thread-safe.
 */
public interface Txn {
  /** Adds conditions. {@link #then} runs if all of them hold, or if there are none. */
  Txn when(Compare... compares);

  /** The same as {@link #when}, whose name Kotlin reserves. */
  default Txn onlyIf(Compare... compares) {
    return when(compares);
  }

  /** Adds operations that run if all conditions hold. */
  Txn then(Operation... operations);

  /** Adds operations that run if a condition does not hold. */
  Txn orElse(Operation... operations);

  /**
   * Adds leases that must be held. Otherwise the transaction fails with {@link
   * dev.stele.client.error.FencedException}.
   */
  Txn guardedBy(List<LeaseRef> guards);

  /**
   * Adds a lease of this process that must be held. Once the handle is lost, the client rejects the
   * transaction without sending it.
   */
  Txn guardedBy(LeaseHandle lease);

  /**
   * Sends the transaction. A condition that does not hold is not an error: check {@link
   * TxnResult#succeeded}.
   */
  CompletableFuture<TxnResult> commit();
}
