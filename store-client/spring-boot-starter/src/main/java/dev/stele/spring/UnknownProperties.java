// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import java.io.IOException;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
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
 * Warns of {@code stele.*} properties and {@code STELE_} variables that the configuration metadata
 * does not list. They cannot be refused, because an application may have its own under this prefix.
 */
final class UnknownProperties {
  private static final Logger LOG = LoggerFactory.getLogger(UnknownProperties.class);
  private static final ConfigurationPropertyName PREFIX = ConfigurationPropertyName.of("stele");
  private static final String METADATA = "META-INF/spring-configuration-metadata.json";

  /** A pattern, because the application may have no JSON library. */
  private static final Pattern DECLARATION =
      Pattern.compile("\"name\": \"(stele\\.[^\"]+)\",\\s*\"type\": \"(java\\.util\\.)?");

  /** Set by Kubernetes for a service, set by the CLI for a child process, or read by a library. */
  private static final Pattern OTHER_USES =
      Pattern.compile(
          "STELE(_.+)?_(SERVICE_HOST|SERVICE_PORT(_.+)?|PORT(_[0-9]+_[A-Z_]+)?)"
              + "|STELE_(NATIVE_DIR|LAUNCHER|LEASE|INCARNATION|CANDIDATE|HOLD_.+|EVENT_.+)");

  private UnknownProperties() {}

  static void warn(Environment environment) {
    Map<ConfigurationPropertyName, Boolean> declared = declared();
    if (declared.isEmpty()) {
      return;
    }
    Set<ConfigurationPropertyName> unknown = new TreeSet<>();
    for (var source : ConfigurationPropertySources.get(environment)) {
      if (source instanceof IterableConfigurationPropertySource names
          && !(source.getUnderlyingSource() instanceof SystemEnvironmentPropertySource)) {
        // The CLI and the libraries have system properties of their own.
        boolean isOurs = new UnboundElementsSourceFilter().apply(source);
        ConfigurationPropertyName prefix = isOurs ? PREFIX : PREFIX.append("embedded");
        names.stream().filter(prefix::isAncestorOf).forEach(unknown::add);
      }
    }
    declared.forEach((known, hasElements) ->
        unknown.removeIf(name -> known.equals(name) || (hasElements && known.isAncestorOf(name))));
    if (!unknown.isEmpty()) {
      LOG.warn("Stele ignores the unknown properties {}; check their spelling", unknown);
    }
  }

  static void warnOfVariables(ConfigurableEnvironment environment) {
    Set<String> unused = new TreeSet<>(variables(environment).keySet());
    unused.removeIf(name -> OTHER_USES.matcher(name).matches() || isReferenced(name, environment));
    Map<ConfigurationPropertyName, Boolean> declared = unused.isEmpty() ? Map.of() : declared();
    unused.removeIf(name ->
        declared.entrySet().stream().anyMatch(it -> sets(name, it.getKey(), it.getValue())));
    if (!declared.isEmpty() && !unused.isEmpty()) {
      LOG.warn(
          "Stele ignores the environment variables {}, which set no stele.* property. A server's"
              + " variables do not configure an embedded node: write STELE_CLUSTER_JOIN, for example,"
              + " as STELE_EMBEDDED_SETTINGS_CLUSTER_JOIN",
          unused);
    }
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
