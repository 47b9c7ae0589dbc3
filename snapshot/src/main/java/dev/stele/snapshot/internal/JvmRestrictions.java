// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.internal;

import java.util.Arrays;
import java.util.Objects;
import java.util.Optional;

/** Names the JVM flag that is missing when the JVM denies native access or {@code Unsafe}. */
public final class JvmRestrictions {
  /** Ends a chain of causes that has a cycle. */
  private static final int MAX_CAUSES = 32;

  private JvmRestrictions() {}

  /** The denial that caused {@code failure}, with the remedy; empty for any other failure. */
  public static Optional<String> explain(Throwable failure) {
    Throwable cause = failure;
    for (int depth = 0; cause != null && depth < MAX_CAUSES; depth++, cause = cause.getCause()) {
      StackTraceElement[] frames = cause.getStackTrace();
      if (cause instanceof IllegalCallerException) {
        return Optional.of(
            "the JVM denies access to native libraries. Start it with --enable-native-access="
                + callerModule(frames));
      }
      // By the frame, because a class that failed to initialize reports a copy of the exception.
      if (frames.length > 0 && frames[0].getClassName().equals("sun.misc.Unsafe")) {
        return Optional.of(
            "the JVM denies memory access through sun.misc.Unsafe, which Ratis needs. Start it with"
                + " --sun-misc-unsafe-memory-access=allow");
      }
    }
    return Optional.empty();
  }

  private static String callerModule(StackTraceElement[] frames) {
    return Arrays.stream(frames)
        .map(frame -> Objects.requireNonNullElse(frame.getModuleName(), "ALL-UNNAMED"))
        .filter(module -> !module.equals("java.base"))
        .findFirst()
        .orElse("ALL-UNNAMED");
  }
}
