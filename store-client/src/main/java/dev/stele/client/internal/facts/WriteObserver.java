// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.facts;

import dev.stele.client.Operation;
import dev.stele.client.Selector;
import java.util.function.Supplier;

/**
 * Learns of the writes that one thread starts, through any {@link dev.stele.client.Facts}. It is
 * called before a write is sent, and so before any watch can deliver it.
 */
public abstract class WriteObserver {
  private static final WriteObserver NONE = new WriteObserver() {};
  private static final ScopedValue<WriteObserver> CURRENT = ScopedValue.newInstance();

  /** A put is about to be sent. Do not change the body. */
  protected void putting(String key, byte[] body) {}

  /** A delete of one key is about to be sent. */
  protected void deleting(String key) {}

  /** A delete of several keys is about to be sent. */
  protected void deleting(Selector keys) {}

  final void committing(Operation step) {
    switch (step) {
      case Operation.Put put -> putting(put.key().text(), put.body());
      case Operation.Delete delete -> deleting(delete.key().text());
      case Operation.DeleteAll all -> deleting(all.selector());
      case Operation.Get _, Operation.ListFacts _ -> {}
    }
  }

  /** Runs {@code code}, and observes the writes that it starts on this thread. */
  public final <T> T observe(Supplier<T> code) {
    return ScopedValue.where(CURRENT, this).call(code::get);
  }

  static WriteObserver current() {
    return CURRENT.orElse(NONE);
  }
}
