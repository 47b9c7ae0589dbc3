// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.internal.codec.Bodies;
import dev.stele.client.internal.codec.FactCopies;
import java.util.List;
import java.util.Optional;

/**
 * The result of a transaction.
 *
 * @param revision the store's revision after it; not incremented if nothing changed
 * @param succeeded whether the conditions held: {@code then} ran, otherwise {@code orElse}
 * @param results one for each operation that ran
 * @param duplicate whether an earlier attempt of the same request executed it
 * @param info the node that responded
 */
public record TxnResult(
    long revision,
    boolean succeeded,
    List<OperationResult> results,
    boolean duplicate,
    ResponseInfo info) {
  public TxnResult {
    results = List.copyOf(results);
  }

  /**
   * Returns what a get of this transaction read, with the body decoded.
   *
   * @param index the position of the operation in its list, from 0
   * @param key the key that the operation read
   * @throws IllegalArgumentException if that operation was not a get of {@code key}, or the body
   *     cannot be decoded
   */
  public <T> Optional<Fact<T>> got(int index, FactKey<T> key) {
    if (!(results.get(index) instanceof OperationResult.Get get)) {
      throw new IllegalArgumentException("operation " + index + " is not a get");
    }
    return get.fact().map(raw -> decoded(raw, key));
  }

  private static <T> Fact<T> decoded(Fact<byte[]> raw, FactKey<T> key) {
    if (!raw.key().text().equals(key.text())) {
      throw new IllegalArgumentException("the operation read " + raw.key() + ", not " + key);
    }
    return FactCopies.with(raw, key, Bodies.decode(key.kind(), raw.body()));
  }
}
