// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import dev.stele.client.FactKey;
import dev.stele.client.kind.ConfigDocument;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.env.PropertiesPropertySourceLoader;
import org.springframework.boot.env.YamlPropertySourceLoader;
import org.springframework.core.env.Environment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.Profiles;
import org.springframework.core.env.PropertySource;
import org.springframework.core.io.ByteArrayResource;

/** The values of release 1.1.0, for applications without {@code stele.config.spring-order}. */
final class LegacyOrder {
  private static final String ON_PROFILE = "spring.config.activate.on-profile";
  private static final Pattern REFUSED =
      Pattern.compile(
          "spring\\.(config\\.(import|activate)|profiles\\.(active|include|default|group))\\b.*");

  private LegacyOrder() {}

  /** Returns the merged sections; empty if that release refused the document. */
  static Optional<Map<String, Object>> read(
      FactKey<ConfigDocument> key, ConfigDocument document, Environment environment) {
    Map<String, Object> merged = new LinkedHashMap<>();
    boolean properties = DocumentFormat.isProperties(key, document);
    try {
      for (PropertySource<?> section :
          properties
              ? utf8Properties(key, document)
              : new YamlPropertySourceLoader()
                  .load(key.text(), new ByteArrayResource(document.document()))) {
        if (!properties && DocumentFormat.mayBeNoMapping(section)) {
          return Optional.empty();
        }
        merge((MapPropertySource) section, environment, merged);
      }
    } catch (IOException | RuntimeException refused) {
      return Optional.empty();
    }
    return Optional.of(merged)
        .filter(it -> it.keySet().stream().noneMatch(REFUSED.asMatchPredicate()));
  }

  /** Reads UTF-8 with a loader for ISO 8859-1. */
  static List<PropertySource<?>> utf8Properties(
      FactKey<ConfigDocument> key, ConfigDocument document) throws IOException {
    String escaped =
        document
            .text()
            .chars()
            .mapToObj(
                c -> c < 128 ? Character.toString(c) : String.format(Locale.ROOT, "\\u%04x", c))
            .collect(Collectors.joining());
    return new PropertiesPropertySourceLoader()
        .load(key.text(), new ByteArrayResource(escaped.getBytes(StandardCharsets.US_ASCII)));
  }

  private static void merge(
      MapPropertySource section, Environment environment, Map<String, Object> merged) {
    String[] profiles =
        new Binder(ConfigurationPropertySources.from(section))
            .bind(ON_PROFILE, String[].class)
            .orElse(new String[0]);
    if (profiles.length > 0 && !environment.acceptsProfiles(Profiles.of(profiles))) {
      return;
    }
    List<String> names =
        Stream.of(section.getPropertyNames()).filter(it -> !it.startsWith(ON_PROFILE)).toList();
    Set<String> replaced =
        names.stream().map(LegacyOrder::withoutIndex).collect(Collectors.toSet());
    merged.keySet().removeIf(it -> replaced.contains(withoutIndex(it)));
    names.forEach(property -> merged.put(property, section.getProperty(property)));
  }

  private static String withoutIndex(String property) {
    return property.replaceFirst("\\[\\d+].*", "");
  }
}
