// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;

/** Copies facts. */
public final class FactCopies {
  private FactCopies() {}

  /** Returns a cached fact as the application may have it. */
  public static Fact<byte[]> copy(Fact<byte[]> cached) {
    return with(cached, cached.key(), cached.body().clone());
  }

  /** Returns a fact with the metadata of {@code fact}. */
  public static <T> Fact<T> with(Fact<?> fact, FactKey<T> key, T body) {
    return new Fact<>(
        key,
        body,
        fact.createRevision(),
        fact.modRevision(),
        fact.version(),
        fact.lease(),
        fact.by(),
        fact.timeMillis());
  }
}
