// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A value that is created on first use, so that a start does not load its classes. Thread-safe. */
public final class Lazy<T> {
  private final Supplier<T> factory;
  private volatile @Nullable T value;

  public Lazy(Supplier<T> factory) {
    this.factory = factory;
  }

  public T get() {
    T created = value;
    return created == null ? create() : created;
  }

  private synchronized T create() {
    if (value == null) {
      value = factory.get();
    }
    return value;
  }

  public synchronized void ifCreated(Consumer<T> action) {
    if (value != null) {
      action.accept(value);
    }
  }
}
