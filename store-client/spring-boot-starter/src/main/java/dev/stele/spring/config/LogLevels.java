// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.logging.LogLevel;
import org.springframework.boot.logging.LoggerConfiguration;
import org.springframework.boot.logging.LoggingSystem;
import org.springframework.core.env.Environment;

/** Resets removed {@code logging.level} properties. Spring Cloud only sets the others. */
final class LogLevels {
  private final Environment environment;
  private final LoggingSystem system;
  private final Map<String, @Nullable LogLevel> originals = new HashMap<>();

  LogLevels(Environment environment, LoggingSystem system) {
    this.environment = environment;
    this.system = system;
    loggers().forEach(it -> originals.put(it, it.equalsIgnoreCase("root") ? LogLevel.INFO : null));
  }

  /** Throws if a level would fail the next start. */
  static void check(Environment environment) {
    Binder.get(environment).bind("logging.level", Bindable.mapOf(String.class, LogLevel.class));
  }

  void beforeRefresh() {
    Set<String> configured = loggers();
    for (String logger : Set.copyOf(originals.keySet())) {
      if (!configured.contains(logger)) {
        system.setLogLevel(systemName(logger), originals.remove(logger));
      }
    }
    for (String logger : configured) {
      if (!originals.containsKey(logger)) {
        LoggerConfiguration now = system.getLoggerConfiguration(systemName(logger));
        originals.put(logger, now == null ? null : now.getConfiguredLevel());
      }
    }
  }

  private Set<String> loggers() {
    return Binder.get(environment)
        .bind("logging.level", Bindable.mapOf(String.class, String.class))
        .orElse(Map.of())
        .keySet();
  }

  private static String systemName(String logger) {
    return logger.equalsIgnoreCase("root") ? LoggingSystem.ROOT_LOGGER_NAME : logger;
  }
}
