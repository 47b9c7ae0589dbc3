// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.concurrent;

import java.util.Arrays;

/** Detects that the JVM is shutting down. */
public final class JvmExit {
  private JvmExit() {}

  /** Whether the shutdown hooks have started. */
  public static boolean hasBegun() {
    try {
      // Removes nothing: a running thread is a hook only during the shutdown.
      Runtime.getRuntime().removeShutdownHook(Thread.currentThread());
      return false;
    } catch (IllegalStateException shuttingDown) {
      return true;
    }
  }

  /** Whether {@code thread} has called {@link System#exit}, and so never runs its code again. */
  public static boolean blocks(Thread thread) {
    return hasBegun()
        && Arrays.stream(thread.getStackTrace())
            .anyMatch(frame ->
                frame.getClassName().equals("java.lang.Shutdown")
                    && frame.getMethodName().equals("exit"));
  }
}
