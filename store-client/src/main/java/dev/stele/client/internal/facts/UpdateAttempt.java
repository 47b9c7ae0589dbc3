// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.facts;

import dev.stele.client.FactKey;
import dev.stele.client.Got;
import dev.stele.client.internal.codec.Bodies;
import dev.stele.client.kind.BodyCodec;
import dev.stele.client.kind.FactKind;
import java.util.Arrays;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Reads a fact and applies an update function. It is the codec of its read, to see the stored
 * bytes.
 */
final class UpdateAttempt<T> implements BodyCodec<T> {
  private final FactKey<T> key;
  private volatile byte @Nullable [] stored;

  UpdateAttempt(FactKey<T> key) {
    this.key = key;
  }

  CompletableFuture<Got<T>> read(FactReader facts) {
    return facts.get(FactKey.parse(new FactKind<>(key.kind().name(), this), key.text()));
  }

  /** The new body, and whether it differs from the stored one. */
  record Result<T>(T body, boolean changed) {}

  Result<T> apply(Optional<T> old, Function<? super Optional<T>, ? extends T> change) {
    // Another writer's bytes may differ from ours in format or unknown fields, which a function
    // that changes nothing must not rewrite. Encode first: the function may change its argument.
    byte[] before = old.map(this::encodeIfPossible).orElse(null);
    T body =
        Objects.requireNonNull(
            change.apply(old), () -> "the update function of " + key + " returned null");
    byte[] after = encode(body);
    return new Result<>(body, !Arrays.equals(after, stored) && !Arrays.equals(after, before));
  }

  private byte @Nullable [] encodeIfPossible(T old) {
    try {
      return encode(old);
    } catch (IllegalArgumentException refused) {
      // The function may be about to correct it.
      return null;
    }
  }

  @Override
  public byte[] encode(T body) {
    return Bodies.encode(key.kind(), body);
  }

  @Override
  public T decode(byte[] bytes) {
    stored = bytes;
    return Bodies.decode(key.kind(), bytes);
  }
}
