// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.concurrent;

import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A lazily created client component: most programs use few components, and each loads its own
 * classes. Thread-safe.
 */
public final class Part<T> implements AutoCloseable {
  private final Supplier<T> maker;
  private final Consumer<T> closer;
  private volatile @Nullable T made;
  private boolean closed;

  /** A part that is not made yet. */
  public Part(Supplier<T> maker, Consumer<T> closer) {
    this.maker = maker;
    this.closer = closer;
  }

  /** Returns the component. After {@link #close} it returns a closed one. */
  public T get() {
    T there = made;
    return there != null ? there : make();
  }

  private synchronized T make() {
    T there = made;
    if (there == null) {
      there = maker.get();
      if (closed) {
        closer.accept(there);
      }
      made = there;
    }
    return there;
  }

  /** Applies {@code action} to the component, if it has been created. */
  public void ifMade(Consumer<T> action) {
    T there = made;
    if (there != null) {
      action.accept(there);
    }
  }

  @Override
  public void close() {
    synchronized (this) {
      closed = true;
    }
    ifMade(closer);
  }
}
