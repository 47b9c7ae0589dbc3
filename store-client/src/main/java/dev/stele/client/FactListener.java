// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.kind.FactKind;
import java.util.Optional;
import java.util.function.Consumer;

/** Passes events to a consumer one at a time. Facts of the initial state arrive as puts. */
record FactListener<T>(FactKind<T> kind, Consumer<? super FactEvent<T>> listener)
    implements WatchListener {
  @Override
  public void onInitial(WatchInitial page) {
    for (Fact<byte[]> fact : page.facts()) {
      tell(
          new WatchEvent(
              WatchEvent.Type.PUT,
              fact.key(),
              fact.modRevision(),
              Optional.of(fact),
              Optional.empty()));
    }
  }

  @Override
  public void onBatch(WatchBatch batch) {
    batch.events().forEach(this::tell);
  }

  private void tell(WatchEvent event) {
    listener.accept(new FactEvent<>(kind, event));
  }
}
