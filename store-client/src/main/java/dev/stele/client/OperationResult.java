// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.List;
import java.util.Optional;

/** The result of one operation of a transaction. */
public sealed interface OperationResult {
  /** The fact was written, at the revision of the transaction. */
  record Put() implements OperationResult {}

  /**
   * The result of a delete.
   *
   * @param count how many facts were deleted
   */
  record Delete(long count) implements OperationResult {}

  /**
   * The result of a get.
   *
   * @param fact empty if there is none
   */
  record Get(Optional<Fact<byte[]>> fact) implements OperationResult {}

  /**
   * The result of a list.
   *
   * @param facts in key order
   * @param more whether the limit truncated the result
   */
  record Listed(List<Fact<byte[]>> facts, boolean more) implements OperationResult {
    public Listed {
      facts = List.copyOf(facts);
    }
  }
}
