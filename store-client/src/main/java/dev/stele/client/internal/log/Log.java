// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.log;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;
import org.slf4j.spi.LoggingEventBuilder;

/**
 * Writes log messages with key-value pairs through the application's SLF4J. SLF4J has such pairs
 * since version 2; with an older one they are appended to the text. Thread-safe.
 */
public final class Log {
  private final Class<?> type;
  private volatile @Nullable Target target;

  private Log(Class<?> type) {
    this.type = type;
  }

  Log(Logger logger, boolean pairs) {
    this(Log.class);
    this.target = new Target(logger, pairs);
  }

  /** Returns the log of this class. SLF4J is loaded with the first message. */
  public static Log of(Class<?> type) {
    return new Log(type);
  }

  private Target target() {
    Target known = target;
    if (known == null) {
      known = new Target(LoggerFactory.getLogger(type), Target.PAIRS);
      target = known;
    }
    return known;
  }

  /** For troubleshooting. */
  public Entry atDebug() {
    return new Entry(Level.DEBUG, target().logger.isDebugEnabled());
  }

  /** For the operator of the application. */
  public Entry atWarn() {
    return new Entry(Level.WARN, target().logger.isWarnEnabled());
  }

  /** For the operator of the application, who should act now. */
  public Entry atError() {
    return new Entry(Level.ERROR, target().logger.isErrorEnabled());
  }

  /** The application's logger, and whether it takes pairs. */
  private record Target(Logger logger, boolean pairs) {
    static final boolean PAIRS =
        Stream.of(Logger.class.getMethods()).anyMatch(method -> method.getName().equals("atLevel"));
  }

  /** A log message under construction. Not thread-safe. */
  public final class Entry {
    private final Level level;
    private final boolean wanted;
    private final Map<String, @Nullable Object> belongings = new LinkedHashMap<>();
    private @Nullable Throwable cause;

    private Entry(Level level, boolean wanted) {
      this.level = level;
      this.wanted = wanted;
    }

    /** Adds the exception that caused this; may be null. */
    public Entry setCause(@Nullable Throwable failure) {
      cause = failure;
      return this;
    }

    /** Adds a pair. */
    public Entry addKeyValue(String key, @Nullable Object value) {
      if (wanted) {
        belongings.put(key, value);
      }
      return this;
    }

    /** Writes the message. */
    public void log(String message) {
      if (!wanted) {
        return;
      }
      Logger logger = target().logger;
      if (target().pairs) {
        Newer.log(logger.atLevel(level), this, message);
        return;
      }
      StringBuilder text = new StringBuilder(message);
      belongings.forEach((key, value) -> text.append(' ').append(key).append('=').append(value));
      switch (level) {
        case ERROR -> logger.error(text.toString(), cause);
        case WARN -> logger.warn(text.toString(), cause);
        default -> logger.debug(text.toString(), cause);
      }
    }
  }

  /** Uses the API of SLF4J 2. This class is loaded only if that is there. */
  private static final class Newer {
    static void log(LoggingEventBuilder to, Entry entry, String message) {
      LoggingEventBuilder event = to.setCause(entry.cause);
      for (Map.Entry<String, @Nullable Object> pair : entry.belongings.entrySet()) {
        event = event.addKeyValue(pair.getKey(), pair.getValue());
      }
      event.log(message);
    }
  }
}
