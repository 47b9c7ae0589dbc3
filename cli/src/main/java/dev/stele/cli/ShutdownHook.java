// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** Has a command that runs for long put things in order before its process ends. */
public final class ShutdownHook {
  /** How long stopping and writing down may take. */
  private static final long BOUND_SECONDS = 60;

  private ShutdownHook() {}

  /**
   * What is done.
   *
   * @param <E> what it may fail with
   */
  @FunctionalInterface
  public interface Work<E extends Exception> {
    /** Returns soon after an interruption. */
    int run() throws E;
  }

  /** Does it here. A Ctrl-C interrupts it, and the process ends once it has returned. */
  public static <E extends Exception> int run(Work<E> work) throws E {
    Thread worker = Thread.currentThread();
    CountDownLatch done = new CountDownLatch(1);
    Thread ender = new Thread(() -> end(worker, done), "stop");
    Runtime.getRuntime().addShutdownHook(ender);
    try {
      return work.run();
    } finally {
      done.countDown();
      unhook(ender);
    }
  }

  private static void end(Thread worker, CountDownLatch done) {
    worker.interrupt();
    try {
      if (!done.await(BOUND_SECONDS, TimeUnit.SECONDS)) {
        System.err.println("stele: shutdown did not finish within " + BOUND_SECONDS + " s");
      }
    } catch (InterruptedException hurried) {
      Thread.currentThread().interrupt();
    }
  }

  private static void unhook(Thread ender) {
    try {
      Runtime.getRuntime().removeShutdownHook(ender);
    } catch (IllegalStateException ending) {
      // The process is about to end, and waits for no more than this.
      Thread.interrupted();
    }
  }
}
