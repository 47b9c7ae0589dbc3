// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.error.AlreadyExistsException;
import dev.stele.client.error.CompareFailedException;
import dev.stele.client.internal.call.ClientFuture;
import java.util.Arrays;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** A read-modify-write of a fact, retried until there is no conflict. */
final class FactUpdate<T> {
  private final Facts facts;
  private final FactKey<T> key;
  private final Function<? super Optional<T>, ? extends T> change;
  private final CompletableFuture<Fact<T>> updated = new ClientFuture<>();
  private int tries;

  private FactUpdate(
      Facts facts, FactKey<T> key, Function<? super Optional<T>, ? extends T> change) {
    this.facts = facts;
    this.key = key;
    this.change = change;
  }

  /** Begins; see {@link Facts#update}. */
  static <T> CompletableFuture<Fact<T>> start(
      Facts facts, FactKey<T> key, Function<? super Optional<T>, ? extends T> change) {
    FactUpdate<T> update = new FactUpdate<>(facts, key, change);
    update.read();
    return update.updated;
  }

  @SuppressWarnings("FutureReturnValueIgnored") // what comes of it goes into updated
  private void read() {
    if (!updated.isDone()) {
      facts.get(key).whenComplete(this::write);
    }
  }

  @SuppressWarnings("FutureReturnValueIgnored") // what comes of it goes into updated
  private void write(@Nullable Got<T> read, @Nullable Throwable failure) {
    if (read == null) {
      updated.completeExceptionally(failure);
      return;
    }
    try {
      Optional<Fact<T>> standing = read.fact();
      T body = change.apply(standing.map(Fact::body));
      if (standing.isPresent() && isSame(standing.get().body(), body)) {
        updated.complete(standing.get());
        return;
      }
      tries++;
      facts.put(key, body, Expect.unchanged(read)).whenComplete(this::end);
    } catch (RuntimeException | Error e) {
      updated.completeExceptionally(e);
    }
  }

  private boolean isSame(T one, T other) {
    return Arrays.equals(key.kind().codec().encode(one), key.kind().codec().encode(other));
  }

  private void end(@Nullable Fact<T> written, @Nullable Throwable failure) {
    boolean raced =
        failure instanceof CompareFailedException || failure instanceof AlreadyExistsException;
    if (raced && tries < Facts.MAX_UPDATE_TRIES) {
      read();
    } else if (failure != null) {
      updated.completeExceptionally(failure);
    } else {
      updated.complete(written);
    }
  }
}
