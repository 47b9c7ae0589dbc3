// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.bind.BindContext;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.logging.LogLevel;
import org.springframework.boot.logging.LoggerConfiguration;
import org.springframework.boot.logging.LoggingSystem;
import org.springframework.core.env.Environment;

/** Resets removed {@code logging.level} properties. Spring Cloud only sets the others. */
final class LogLevels {
  private final Environment environment;
  private final LoggingSystem system;
  private final Map<String, @Nullable LogLevel> originals = new HashMap<>();

  /** The loggers whose level a property set before this class could read it, such as at startup. */
  private final Set<String> unknown = ConcurrentHashMap.newKeySet();

  private volatile Set<String> configured = Set.of();

  LogLevels(Environment environment, LoggingSystem system) {
    this.environment = environment;
    this.system = system;
    beforeChange();
  }

  /** Returns a trial that throws if a level has become invalid, and would fail the next start. */
  static Runnable trial(Environment environment) {
    Set<ConfigurationPropertyName> invalid = new HashSet<>();
    check(
        environment,
        name -> {
          invalid.add(name);
          return true;
        });
    return () -> check(environment, invalid::contains);
  }

  private static void check(Environment environment, Predicate<ConfigurationPropertyName> ignored) {
    BindHandler handler =
        new BindHandler() {
          @Override
          public @Nullable Object onFailure(
              ConfigurationPropertyName name, Bindable<?> target, BindContext context, Exception e)
              throws Exception {
            if (!ignored.test(name)) {
              throw e;
            }
            return null;
          }
        };
    Binder.get(environment)
        .bind("logging.level", Bindable.mapOf(String.class, LogLevel.class), handler);
  }

  void beforeChange() {
    configured = loggers();
    configured.stream().filter(it -> !originals.containsKey(it)).forEach(unknown::add);
  }

  void beforeRefresh() {
    configured = loggers();
    for (String logger : Set.copyOf(originals.keySet())) {
      if (!configured.contains(logger)) {
        system.setLogLevel(logger, originals.remove(logger));
      }
    }
    for (String logger : configured) {
      if (!originals.containsKey(logger) && !unknown.contains(logger)) {
        LoggerConfiguration now = system.getLoggerConfiguration(logger);
        originals.put(logger, now == null ? null : now.getConfiguredLevel());
      }
    }
  }

  /** The properties that are no longer supplied, but could not be reset. */
  Stream<String> kept() {
    return unknown.stream().filter(it -> !configured.contains(it)).map(it -> "logging.level." + it);
  }

  private Set<String> loggers() {
    return Binder.get(environment)
        .bind("logging.level", Bindable.mapOf(String.class, String.class))
        .orElse(Map.of())
        .keySet()
        .stream()
        .map(it -> it.equalsIgnoreCase("root") ? LoggingSystem.ROOT_LOGGER_NAME : it)
        .collect(Collectors.toSet());
  }
}
