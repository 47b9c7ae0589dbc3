// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.facts;

import dev.stele.client.FactKey;
import dev.stele.client.Got;
import java.util.concurrent.CompletableFuture;

/** A linearizable read of one fact. */
@FunctionalInterface
public interface FactReader {
  <T> CompletableFuture<Got<T>> get(FactKey<T> key);
}
