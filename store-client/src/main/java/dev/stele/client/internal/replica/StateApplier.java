// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.replica;

import dev.stele.client.replica.ReplicaView;
import dev.stele.client.replica.Verdict;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * A validator that acts on a state, so it gets a file's only if the store's is late or refused. Any
 * other validator gets the file's first, because it may compare later states with it.
 *
 * @param withdrawsFile whether this state of the store rules the file out, even if it is refused
 */
public record StateApplier(
    Function<ReplicaView, Verdict> action, Predicate<ReplicaView> withdrawsFile)
    implements Function<ReplicaView, Verdict> {
  @Override
  public Verdict apply(ReplicaView view) {
    return action.apply(view);
  }
}
