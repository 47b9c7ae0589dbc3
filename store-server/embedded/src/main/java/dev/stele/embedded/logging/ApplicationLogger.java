// SPDX-License-Identifier: Apache-2.0
package dev.stele.embedded.logging;

import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * A logger of the application's SLF4J. Unless the application configures a level for it, it passes
 * on only warnings and errors of libraries, and only errors where stele-testing is on the class
 * path. It decides for each message, because Spring Boot resets all levels whenever a context
 * starts.
 *
 * <p>The build copies this class into the jar without relocating it, so it has no nested class, and
 * its callers pass each level as {@link Level#toInt}.
 */
final class ApplicationLogger {
  private static final String LOGBACK = "ch.qos.logback.classic.Logger";

  private static final boolean IN_TEST =
      ApplicationLogger.class.getResource("/dev/stele/testing/QuietLogs.class") != null;

  /** Logs a stack trace for a startup failure, which is then thrown anyway. */
  private static final String STARTS = "org.apache.ratis.util.LifeCycle";

  private final Logger logger;
  private final int lowest;

  ApplicationLogger(String name) {
    requireSlf4j2();
    logger = LoggerFactory.getLogger(name);
    if (IN_TEST || name.equals(STARTS)) {
      lowest = Level.ERROR.toInt();
    } else {
      lowest = (name.startsWith("dev.stele.") ? Level.TRACE : Level.WARN).toInt();
    }
  }

  private static void requireSlf4j2() {
    try {
      var _ = Logger.class.getMethod("atWarn");
    } catch (NoSuchMethodException e) {
      throw new IllegalStateException(
          "stele-embedded needs SLF4J 2, but the application has SLF4J 1: declare version 2 of org.slf4j:slf4j-api and of your SLF4J provider",
          e);
    }
  }

  boolean isEnabled(int severity) {
    Level level = Level.intToLevel(severity);
    return logger.isEnabledForLevel(level) && (severity >= lowest || isConfigured(level));
  }

  /** Whether the logger's level comes from somewhere other than the root logger. */
  private boolean isConfigured(Level level) {
    if (!logger.getClass().getName().equals(LOGBACK)) {
      // SLF4J cannot tell, unless the logger is more verbose than the root.
      Logger root = LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME);
      return !root.isEnabledForLevel(level) || (logger.isDebugEnabled() && !root.isDebugEnabled());
    }
    String name = logger.getName();
    for (int end = name.length(); end > 0; end = name.lastIndexOf('.', end - 1)) {
      Logger ancestor = LoggerFactory.getLogger(name.substring(0, end));
      if (((ch.qos.logback.classic.Logger) ancestor).getLevel() != null) {
        return true;
      }
    }
    return false;
  }

  void log(int severity, String message, @Nullable Throwable cause) {
    logger.atLevel(Level.intToLevel(severity)).setCause(cause).log(message);
  }
}
