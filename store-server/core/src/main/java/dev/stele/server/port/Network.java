// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.port;

import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/**
 * Carries messages between nodes, and between nodes and clients. The real network needs no help;
 * tests replace it to lose messages and to hold back those of paused nodes. Any thread.
 */
@FunctionalInterface
public interface Network {
  /** The real network. */
  Network REAL = (from, to) -> true;

  /** Whether a message from node {@code from} to node {@code to} arrives. */
  boolean delivers(String from, String to);

  /**
   * Runs the steps of one call in one direction, in order. As long as both nodes run, a step runs
   * at once on the caller's thread. While one of them is paused, steps are held back and run later,
   * on any thread. If too many are held back, the next one is refused with {@link
   * RejectedExecutionException} and never runs.
   *
   * @param node that is called
   * @param peer the node that makes the call, asked again at each step; empty for a client
   */
  default Executor lane(String node, Supplier<Optional<String>> peer) {
    return Runnable::run;
  }

  /**
   * One call that passes through a {@link Network}. It has one lane for requests and one for
   * responses. If a lane is full, the call is ended. Any thread.
   */
  final class Delivery {
    private final Executor arriving;
    private final Executor answering;
    private final Runnable breakOff;
    private final AtomicBoolean broken = new AtomicBoolean();

    /**
     * @param breakOff ends the call like a lost connection; runs at most once, and no step of the
     *     call runs after it
     */
    public Delivery(
        Network network, String node, Supplier<Optional<String>> peer, Runnable breakOff) {
      this.arriving = network.lane(node, peer);
      this.answering = network.lane(node, peer);
      this.breakOff = breakOff;
    }

    /** Runs a step that was caused by the caller. */
    public void arrive(Runnable step) {
      pass(arriving, step);
    }

    /** Runs a step that was caused by the node. */
    public void answer(Runnable step) {
      pass(answering, step);
    }

    private void pass(Executor lane, Runnable step) {
      try {
        lane.execute(() -> {
          if (!broken.get()) {
            step.run();
          }
        });
      } catch (RejectedExecutionException full) {
        if (broken.compareAndSet(false, true)) {
          breakOff.run();
        }
      }
    }
  }
}
