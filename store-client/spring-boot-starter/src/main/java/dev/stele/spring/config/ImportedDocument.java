// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.kind.ConfigDocument;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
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

/** The properties of one version of a document. Immutable. */
final class ImportedDocument extends MapPropertySource {
  private static final String ON_PROFILE = "spring.config.activate.on-profile";
  private static final Pattern TOO_LATE =
      Pattern.compile(
          "spring\\.(config\\.(import|activate)|profiles\\.(active|include|default|group))\\b.*");

  /** Where a version comes from. With {@code NONE}, it is unknown whether the document exists. */
  enum Origin {
    NONE,
    CACHE,
    STORE
  }

  final FactKey<ConfigDocument> key;
  final Optional<ConfigDocument> document;
  final Origin origin;
  private final boolean required;

  /** A document that has not been read yet. */
  ImportedDocument(String name, boolean required) {
    this(Keys.config(name), required, Optional.empty(), Origin.NONE, Map.of());
  }

  private ImportedDocument(
      FactKey<ConfigDocument> key,
      boolean required,
      Optional<ConfigDocument> document,
      Origin origin,
      Map<String, Object> properties) {
    super("Stele document " + key.text(), properties);
    this.key = key;
    this.required = required;
    this.document = document;
    this.origin = origin;
  }

  /**
   * Returns another version.
   *
   * @throws IllegalArgumentException if it is malformed, or required and absent
   */
  ImportedDocument with(Optional<ConfigDocument> next, Origin from, Environment environment) {
    if (next.isEmpty() && required) {
      throw new IllegalArgumentException(
          key.text() + " does not exist; create it, or import optional:stele:" + key.name());
    }
    Map<String, Object> properties = new LinkedHashMap<>();
    try {
      if (next.isPresent()) {
        parts(next.get()).forEach(part -> merge((MapPropertySource) part, environment, properties));
      }
    } catch (IOException | RuntimeException e) {
      // The YAML parser quotes the document in indented lines, which may contain secrets.
      String why =
          String.valueOf(e.getMessage()).replaceAll("\n {4}.*", "").replaceAll("\\s+", " ");
      throw new IllegalArgumentException(key.text() + " is malformed: " + why.strip());
    }
    return new ImportedDocument(key, required, next, from, properties);
  }

  private List<PropertySource<?>> parts(ConfigDocument next) throws IOException {
    if (next.contentType().contains("properties") || key.name().endsWith(".properties")) {
      // Documents are UTF-8, but this loader reads ISO 8859-1.
      String escaped =
          next.text()
              .chars()
              .mapToObj(
                  c -> c < 128 ? Character.toString(c) : String.format(Locale.ROOT, "\\u%04x", c))
              .collect(Collectors.joining());
      return new PropertiesPropertySourceLoader()
          .load(name, new ByteArrayResource(escaped.getBytes(StandardCharsets.US_ASCII)));
    }
    List<PropertySource<?>> parts =
        new YamlPropertySourceLoader().load(name, new ByteArrayResource(next.document()));
    // That is what Spring calls a top-level scalar or list.
    if (parts.stream()
        .anyMatch(
            part -> part.containsProperty("document") || part.containsProperty("document[0]"))) {
      throw new IllegalArgumentException(
          "expected a YAML or JSON mapping; for key=value lines, set the content type text/x-java-properties");
    }
    return parts;
  }

  private static void merge(
      MapPropertySource part, Environment environment, Map<String, Object> properties) {
    String[] profiles =
        new Binder(ConfigurationPropertySources.from(part))
            .bind(ON_PROFILE, String[].class)
            .orElse(new String[0]);
    if (profiles.length > 0 && !environment.acceptsProfiles(Profiles.of(profiles))) {
      return;
    }
    List<String> names =
        Stream.of(part.getPropertyNames()).filter(it -> !it.startsWith(ON_PROFILE)).toList();
    // A later part replaces a list as a whole.
    Set<String> replaced =
        names.stream().map(ImportedDocument::withoutIndex).collect(Collectors.toSet());
    properties.keySet().removeIf(it -> replaced.contains(withoutIndex(it)));
    for (String property : names) {
      if (TOO_LATE.matcher(property).matches()) {
        throw new IllegalArgumentException(
            property + " can only be set in the application's local configuration");
      }
      properties.put(property, part.getProperty(property));
    }
  }

  private static String withoutIndex(String property) {
    return property.replaceFirst("\\[\\d+].*", "");
  }

  /** The properties that differ from those of {@code other}. */
  Set<String> difference(ImportedDocument other) {
    return Stream.concat(source.keySet().stream(), other.source.keySet().stream())
        .filter(it -> !Objects.equals(getProperty(it), other.getProperty(it)))
        .collect(Collectors.toSet());
  }
}
