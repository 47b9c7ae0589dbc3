// SPDX-License-Identifier: Apache-2.0
package dev.stele.embedded.logging;

import java.lang.System.Logger.Level;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A logger of the application's SLF4J, 1.7 or 2. Unless the application configures a level for it,
 * it passes on only warnings and errors of libraries, and only errors where stele-testing is on the
 * class path. It decides for each message, because Spring Boot resets all levels whenever a context
 * starts.
 *
 * <p>The build copies this class into the jar without relocating it, so it has no SLF4J type in its
 * signatures and no nested class.
 */
final class ApplicationLogger {
  private static final String LOGBACK = "ch.qos.logback.classic.Logger";

  private static final boolean IN_TEST =
      ApplicationLogger.class.getResource("/dev/stele/testing/QuietLogs.class") != null;

  /** Logs a stack trace for a startup failure, which is then thrown anyway. */
  private static final String STARTS = "org.apache.ratis.util.LifeCycle";

  private final Logger logger;
  private final Level lowest;

  ApplicationLogger(String name) {
    logger = LoggerFactory.getLogger(name);
    if (IN_TEST || name.equals(STARTS)) {
      lowest = Level.ERROR;
    } else {
      lowest = name.startsWith("dev.stele.") ? Level.ALL : Level.WARNING;
    }
  }

  boolean isEnabled(Level level) {
    return isEnabled(logger, level)
        && (level.getSeverity() >= lowest.getSeverity() || isConfigured(level));
  }

  private static boolean isEnabled(Logger logger, Level level) {
    if (level == Level.ERROR) {
      return logger.isErrorEnabled();
    } else if (level == Level.WARNING) {
      return logger.isWarnEnabled();
    } else if (level == Level.INFO) {
      return logger.isInfoEnabled();
    }
    return level == Level.DEBUG ? logger.isDebugEnabled() : logger.isTraceEnabled();
  }

  /** Whether the logger's level comes from somewhere other than the root logger. */
  private boolean isConfigured(Level level) {
    if (!logger.getClass().getName().equals(LOGBACK)) {
      // SLF4J cannot tell, unless the logger is more verbose than the root.
      Logger root = LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME);
      return !isEnabled(root, level) || (logger.isDebugEnabled() && !root.isDebugEnabled());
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

  void log(Level level, String message, @Nullable Throwable cause) {
    if (level == Level.ERROR) {
      logger.error(message, cause);
    } else if (level == Level.WARNING) {
      logger.warn(message, cause);
    } else if (level == Level.INFO) {
      logger.info(message, cause);
    } else if (level == Level.DEBUG) {
      logger.debug(message, cause);
    } else {
      logger.trace(message, cause);
    }
  }
}
