// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.IterableConfigurationPropertySource;
import org.springframework.boot.env.OriginTrackedMapPropertySource;
import org.springframework.core.env.AbstractEnvironment;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.PropertySource;

/** Finds what {@code stele.config.spring-order=true} would change. */
final class OrderDifference {
  private OrderDifference() {}

  /** Returns the names of the properties, and of the documents that would be refused. */
  static Set<String> of(
      ConfigurableEnvironment environment, Map<String, CurrentDocument> documents) {
    Set<String> different = new TreeSet<>();
    View now = new View();
    View then = new View();
    List<ImportLocation> locations = ImportLocation.in(environment);
    for (PropertySource<?> source : environment.getPropertySources()) {
      Optional<CurrentDocument> shown = CurrentDocument.behind(source);
      Optional<ImportLocation> marked = ImportLocation.markedBy(source).filter(locations::contains);
      if (shown.isPresent()) {
        now.add(shown.get().version(), shown.get().version().sections());
      } else if (marked.isPresent()) {
        CurrentDocument current = documents.get("config/" + marked.get().name);
        if (current != null) {
          ImportedDocument version = current.version();
          List<Map<String, Object>> asFile = version.asFile();
          if (asFile == null) {
            different.add(version.key().text() + " (it would be refused)");
          }
          then.add(version, asFile == null ? version.sections() : asFile);
        }
      } else if (!source.getName().equals("random")
          && !ConfigurationPropertySources.isAttachedConfigurationPropertySource(source)) {
        now.getPropertySources().addLast(source);
        then.getPropertySources().addLast(source);
      }
    }
    Map<ConfigurationPropertyName, Set<ConfigurationPropertyName>> names = names(now, then);
    names.forEach((name, elements) -> {
      if (!now.value(name, elements).equals(then.value(name, elements))) {
        different.add(name.toString());
      }
    });
    different.removeIf(name -> name.startsWith("spring.config.activate."));
    return different;
  }

  /**
   * Groups the elements of each list, which is bound from one source as a whole. Of equal names, it
   * keeps the one with dashes: the binder asks for that, and another may find another value.
   */
  private static Map<ConfigurationPropertyName, Set<ConfigurationPropertyName>> names(
      View now, View then) {
    Map<ConfigurationPropertyName, Set<ConfigurationPropertyName>> names = new HashMap<>();
    Stream.concat(now.index(), then.index())
        .sorted(Comparator.comparingInt(name -> -name.toString().length()))
        .forEachOrdered(name -> {
          int size = 0;
          while (size < name.getNumberOfElements() && !name.isNumericIndex(size)) {
            size++;
          }
          names.computeIfAbsent(name.chop(size), unused -> new HashSet<>()).add(name);
        });
    return names;
  }

  private static final class View extends AbstractEnvironment {
    private final Set<String> added = new HashSet<>();
    private final List<ConfigurationPropertySource> adapted = new ArrayList<>();

    void add(ImportedDocument version, List<Map<String, Object>> sections) {
      String key = version.key().text();
      if (added.add(key)) {
        for (int i = 0; i < sections.size(); i++) {
          getPropertySources()
              .addLast(new OriginTrackedMapPropertySource(key + " " + i, sections.get(i), true));
        }
      }
    }

    Stream<ConfigurationPropertyName> index() {
      ConfigurationPropertySources.attach(this);
      ConfigurationPropertySources.get(this).forEach(adapted::add);
      return adapted.stream()
          .flatMap(it ->
              it instanceof IterableConfigurationPropertySource names
                  ? names.stream()
                  : Stream.empty());
    }

    Map<ConfigurationPropertyName, String> value(
        ConfigurationPropertyName name, Set<ConfigurationPropertyName> elements) {
      Map<ConfigurationPropertyName, String> values = new HashMap<>();
      for (int i = 0; i < adapted.size() && values.isEmpty(); i++) {
        // The binder prefers a comma-separated list to the indexed elements of the same source.
        ConfigurationProperty whole = adapted.get(i).getConfigurationProperty(name);
        if (whole != null) {
          return Map.of(name, resolved(whole.getValue().toString()));
        }
        for (ConfigurationPropertyName element : elements) {
          ConfigurationProperty found = adapted.get(i).getConfigurationProperty(element);
          if (found != null) {
            values.put(element, resolved(found.getValue().toString()));
          }
        }
      }
      return values;
    }

    private String resolved(String text) {
      try {
        return resolvePlaceholders(text);
      } catch (IllegalArgumentException circular) {
        return text;
      }
    }
  }
}
