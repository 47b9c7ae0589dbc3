// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import java.io.IOException;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.IterableConfigurationPropertySource;
import org.springframework.boot.context.properties.source.UnboundElementsSourceFilter;
import org.springframework.core.env.Environment;
import org.springframework.core.io.UrlResource;

/**
 * Warns of {@code stele.*} properties that the configuration metadata does not list. They cannot be
 * refused, because an application may have its own under this prefix.
 */
final class UnknownProperties {
  private static final Logger LOG = LoggerFactory.getLogger(UnknownProperties.class);
  private static final ConfigurationPropertyName PREFIX = ConfigurationPropertyName.of("stele");
  private static final String METADATA = "META-INF/spring-configuration-metadata.json";

  /** A pattern, because the application may have no JSON library. */
  private static final Pattern DECLARATION =
      Pattern.compile("\"name\": \"(stele\\.[^\"]+)\",\\s*\"type\": \"(java\\.util\\.)?");

  private UnknownProperties() {}

  static void warn(Environment environment) {
    Map<ConfigurationPropertyName, Boolean> declared;
    try {
      declared = declared();
    } catch (IOException e) {
      LOG.warn("cannot check the names of the stele.* properties", e);
      return;
    }
    if (!declared.containsKey(PREFIX.append("endpoints"))) {
      return; // Merging jars can drop the starter's metadata.
    }
    Set<ConfigurationPropertyName> unknown = new TreeSet<>();
    for (var source : ConfigurationPropertySources.get(environment)) {
      // Skips environment variables and system properties, which the CLI and nodes also use.
      if (source instanceof IterableConfigurationPropertySource names
          && new UnboundElementsSourceFilter().apply(source)) {
        names.stream().filter(PREFIX::isAncestorOf).forEach(unknown::add);
      }
    }
    declared.forEach(
        (known, hasElements) ->
            unknown.removeIf(
                name -> known.equals(name) || (hasElements && known.isAncestorOf(name))));
    if (!unknown.isEmpty()) {
      LOG.warn("Stele ignores the unknown properties {}; check their spelling", unknown);
    }
  }

  /** Each declared name, and whether it is a list or a map. */
  private static Map<ConfigurationPropertyName, Boolean> declared() throws IOException {
    Map<ConfigurationPropertyName, Boolean> declared = new HashMap<>();
    for (URL file :
        Collections.list(UnknownProperties.class.getClassLoader().getResources(METADATA))) {
      Matcher match =
          DECLARATION.matcher(new UrlResource(file).getContentAsString(StandardCharsets.UTF_8));
      while (match.find()) {
        declared.put(ConfigurationPropertyName.adapt(match.group(1), '.'), match.group(2) != null);
      }
    }
    return declared;
  }
}
