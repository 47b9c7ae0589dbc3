// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import dev.stele.server.port.Network;
import dev.stele.server.port.Network.Delivery;
import dev.stele.server.transport.call.Credentials;
import io.grpc.Metadata;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;

/**
 * Passes the steps of one call through the {@link Network} with which tests pause nodes. A call
 * that waits here takes little memory: its request is read only once it has begun, so flow control
 * keeps the bytes at the caller.
 */
final class PausableSteps {
  private final Executor loop;
  private final BooleanSupplier inLoop;
  private final Delivery delivery;

  /** Steps that another thread has released, and that wait for the event loop. */
  private final AtomicInteger released = new AtomicInteger();

  /**
   * @param breakOff ends the call if too many steps wait
   */
  PausableSteps(
      Network network,
      String selfId,
      Metadata headers,
      Executor loop,
      BooleanSupplier inLoop,
      Runnable breakOff) {
    this.loop = loop;
    this.inLoop = inLoop;
    // The identity is not authenticated yet. A false one delays only the call that claims it.
    Optional<String> peer = Optional.ofNullable(headers.get(Credentials.MEMBER));
    delivery = new Delivery(network, selfId, () -> peer, breakOff);
  }

  /** Runs {@code step} on the event loop: at once, unless a node is paused. */
  void arrive(Runnable step) {
    delivery.arrive(() -> {
      if (inLoop.getAsBoolean() && released.get() == 0) {
        step.run();
        return;
      }
      released.incrementAndGet();
      loop.execute(() -> {
        released.decrementAndGet();
        step.run();
      });
    });
  }

  void answer(Runnable step) {
    delivery.answer(() -> loop.execute(step));
  }
}
