// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import dev.stele.spring.internal.EmbeddedNames;
import java.io.IOException;
import java.lang.reflect.RecordComponent;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.properties.bind.DataObjectPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.IterableConfigurationPropertySource;
import org.springframework.boot.context.properties.source.UnboundElementsSourceFilter;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.Environment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.core.io.UrlResource;

/**
 * Finds {@code stele.*} properties and {@code STELE_} variables without effect. Most only cause a
 * warning, because an application may have its own under this prefix. Those of the embedded node
 * are refused, because a node that misses a setting can form a second cluster.
 */
final class UnknownProperties {
  private static final Logger LOG = LoggerFactory.getLogger(UnknownProperties.class);
  private static final ConfigurationPropertyName PREFIX = ConfigurationPropertyName.of("stele");
  private static final ConfigurationPropertyName EMBEDDED = PREFIX.append("embedded");
  private static final String METADATA = "META-INF/spring-configuration-metadata.json";

  /** A pattern, because the application may have no JSON library. */
  private static final Pattern DECLARATION =
      Pattern.compile("\"name\": \"(stele\\.[^\"]+)\",\\s*\"type\": \"(java\\.util\\.)?");

  /** Set by Kubernetes for a service, set by the CLI for a child process, or read by a library. */
  private static final Pattern OTHER_USES =
      Pattern.compile(
          EmbeddedNames.SERVICE_VARIABLE.pattern()
              + "|STELE_(NATIVE_DIR|LAUNCHER|LEASE|INCARNATION|CANDIDATE|HOLD_.+|EVENT_.+)");

  private UnknownProperties() {}

  static void warn(Environment environment) {
    Map<ConfigurationPropertyName, Boolean> declared = declared();
    if (declared.isEmpty()) {
      return;
    }
    // The CLI and the libraries have system properties of their own.
    Set<ConfigurationPropertyName> unknown =
        unknownNames(environment, PREFIX, new UnboundElementsSourceFilter()::apply, declared);
    if (!unknown.isEmpty()) {
      LOG.warn("Stele ignores the unknown properties {}; check their spelling", unknown);
    }
  }

  static void warnOfVariables(ConfigurableEnvironment environment) {
    Set<String> unused = candidateVariables(environment);
    unused.removeIf(name -> name.startsWith(EmbeddedNames.VARIABLE_PREFIX));
    Map<ConfigurationPropertyName, Boolean> declared = unused.isEmpty() ? Map.of() : declared();
    unused.removeIf(name -> setsAny(name, declared));
    if (!declared.isEmpty() && !unused.isEmpty()) {
      LOG.warn(
          "Stele ignores the environment variables {}, which set no stele.* property. A server's"
              + " variables do not configure an embedded node: write STELE_CLUSTER_JOIN, for example,"
              + " as STELE_EMBEDDED_SETTINGS_CLUSTER_JOIN",
          unused);
    }
  }

  /** Spring's own check for unknown fields skips variables and system properties. */
  static void refuseEmbedded(ConfigurableEnvironment environment) {
    Map<ConfigurationPropertyName, Boolean> declared = new TreeMap<>();
    declare(EMBEDDED, SteleEmbeddedProperties.class, declared);
    Set<String> unknown = candidateVariables(environment);
    unknown.removeIf(
        name -> !name.startsWith(EmbeddedNames.VARIABLE_PREFIX) || setsAny(name, declared));
    unknownNames(environment, EMBEDDED, _ -> true, declared)
        .forEach(name -> unknown.add(name.toString()));
    if (!unknown.isEmpty()) {
      throw new IllegalStateException(
          "the embedded Stele node has no property for %s. Correct or remove each name. The properties are %s; write any other key of a node as in STELE_EMBEDDED_SETTINGS_CLUSTER_JOIN"
              .formatted(unknown, declared.keySet()));
    }
  }

  /** Reads the type instead of the metadata, which merging jars can drop. */
  private static void declare(
      ConfigurationPropertyName prefix,
      Class<?> properties,
      Map<ConfigurationPropertyName, Boolean> declared) {
    for (RecordComponent component : properties.getRecordComponents()) {
      ConfigurationPropertyName name =
          prefix.append(DataObjectPropertyName.toDashedForm(component.getName()));
      Class<?> type = component.getType();
      if (type.isRecord()) {
        declare(name, type, declared);
      } else {
        declared.put(name, type == List.class || type == Map.class);
      }
    }
  }

  /** The undeclared names under {@code prefix}, except those of environment variables. */
  private static Set<ConfigurationPropertyName> unknownNames(
      Environment environment,
      ConfigurationPropertyName prefix,
      Predicate<ConfigurationPropertySource> isChecked,
      Map<ConfigurationPropertyName, Boolean> declared) {
    Set<ConfigurationPropertyName> unknown = new TreeSet<>();
    for (var source : ConfigurationPropertySources.get(environment)) {
      if (source instanceof IterableConfigurationPropertySource names
          && !(source.getUnderlyingSource() instanceof SystemEnvironmentPropertySource)
          && isChecked.test(source)) {
        names.stream().filter(prefix::isAncestorOf).forEach(unknown::add);
      }
    }
    declared.forEach((known, hasElements) ->
        unknown.removeIf(name -> known.equals(name) || (hasElements && known.isAncestorOf(name))));
    return unknown;
  }

  /** The variables that have an effect only if they set a property. */
  private static Set<String> candidateVariables(ConfigurableEnvironment environment) {
    Set<String> names = new TreeSet<>(variables(environment).keySet());
    names.removeIf(name -> OTHER_USES.matcher(name).matches() || isReferenced(name, environment));
    return names;
  }

  private static boolean setsAny(
      String variable, Map<ConfigurationPropertyName, Boolean> declared) {
    return declared.entrySet().stream().anyMatch(it -> sets(variable, it.getKey(), it.getValue()));
  }

  /** The environment variables that start with {@code STELE_}. */
  static Map<String, String> variables(ConfigurableEnvironment environment) {
    Map<String, String> variables = new HashMap<>();
    for (PropertySource<?> source : environment.getPropertySources()) {
      if (source instanceof SystemEnvironmentPropertySource system) {
        system.getSource().forEach((name, value) -> variables.putIfAbsent(name, value.toString()));
      }
    }
    variables.keySet().removeIf(name -> !name.startsWith("STELE_"));
    return variables;
  }

  /** Spring either drops all the dashes of a name, or turns them all into underscores. */
  private static boolean sets(
      String variable, ConfigurationPropertyName property, boolean hasElements) {
    String name = property.toString().toUpperCase(Locale.ROOT).replace('.', '_');
    return Stream.of(name.replace("-", ""), name.replace('-', '_'))
        .anyMatch(
            form -> variable.equals(form) || (hasElements && variable.startsWith(form + "_")));
  }

  /** Whether a property's value has a placeholder for the variable. */
  private static boolean isReferenced(String variable, ConfigurableEnvironment environment) {
    Pattern placeholder =
        Pattern.compile(
            "\\$\\{" + Pattern.quote(variable).replace("_", "\\E[._-]\\Q") + "[:}]",
            Pattern.CASE_INSENSITIVE);
    return environment.getPropertySources().stream()
        .filter(MapPropertySource.class::isInstance)
        .flatMap(source -> ((MapPropertySource) source).getSource().values().stream())
        .anyMatch(value -> placeholder.matcher(String.valueOf(value)).find());
  }

  /** Each declared name, and whether it is a list or a map. Empty if they are unknown. */
  private static Map<ConfigurationPropertyName, Boolean> declared() {
    Map<ConfigurationPropertyName, Boolean> declared = new HashMap<>();
    try {
      for (URL file :
          Collections.list(UnknownProperties.class.getClassLoader().getResources(METADATA))) {
        Matcher match =
            DECLARATION.matcher(new UrlResource(file).getContentAsString(StandardCharsets.UTF_8));
        while (match.find()) {
          declared.put(
              ConfigurationPropertyName.adapt(match.group(1), '.'), match.group(2) != null);
        }
      }
    } catch (IOException e) {
      LOG.warn("cannot check the names of the stele.* properties", e);
      return Map.of();
    }
    // Merging jars can drop the starter's metadata.
    return declared.containsKey(PREFIX.append("endpoints")) ? declared : Map.of();
  }
}
