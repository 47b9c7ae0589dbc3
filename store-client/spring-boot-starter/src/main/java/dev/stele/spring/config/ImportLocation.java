// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.config.ConfigData;
import org.springframework.boot.context.config.ConfigDataLoader;
import org.springframework.boot.context.config.ConfigDataLoaderContext;
import org.springframework.boot.context.config.ConfigDataLocation;
import org.springframework.boot.context.config.ConfigDataLocationResolver;
import org.springframework.boot.context.config.ConfigDataLocationResolverContext;
import org.springframework.boot.context.config.ConfigDataResource;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.Environment;
import org.springframework.core.env.PropertySource;

/**
 * A {@code stele:NAME} location. Spring Boot only gets an empty property source that marks its
 * precedence, and {@link StartupImport} adds the documents there. A loader could not read them
 * itself: it runs before profile-specific files have set the endpoints, and again on each {@code
 * /actuator/refresh}, without the last good document.
 */
final class ImportLocation extends ConfigDataResource {
  private static final String PREFIX = "stele:";
  private static final Pattern EXTENSION = Pattern.compile("\\.(properties|ya?ml|json)$");

  final String name;
  final boolean required;

  private ImportLocation(String name, boolean required) {
    super(!required);
    this.name = name;
    this.required = required;
  }

  /** The environment's locations, highest precedence first. */
  static List<ImportLocation> in(ConfigurableEnvironment environment) {
    return environment.getPropertySources().stream()
        .<Object>map(PropertySource::getSource)
        .filter(ImportLocation.class::isInstance)
        .map(ImportLocation.class::cast)
        .toList();
  }

  /** The names of its documents, highest precedence first. */
  List<String> documents(Environment environment) {
    Matcher extension = EXTENSION.matcher(name);
    int end = extension.find() ? extension.start() : name.length();
    String[] active = environment.getActiveProfiles();
    List<String> names = new ArrayList<>(List.of(name));
    for (String profile : active.length > 0 ? active : environment.getDefaultProfiles()) {
      names.add(0, name.substring(0, end) + "-" + profile + name.substring(end));
    }
    return names;
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof ImportLocation that
        && name.equals(that.name)
        && required == that.required;
  }

  @Override
  public int hashCode() {
    return name.hashCode();
  }

  /** Also the name of the marker. */
  @Override
  public String toString() {
    return (required ? "" : "optional:") + PREFIX + name;
  }

  static final class Resolver implements ConfigDataLocationResolver<ImportLocation> {
    @Override
    public boolean isResolvable(
        ConfigDataLocationResolverContext context, ConfigDataLocation location) {
      return location.hasPrefix(PREFIX);
    }

    @Override
    public List<ImportLocation> resolve(
        ConfigDataLocationResolverContext context, ConfigDataLocation location) {
      return Stream.of(location.split()).map(Resolver::parse).toList();
    }

    private static ImportLocation parse(ConfigDataLocation location) {
      String name = location.getNonPrefixedValue(PREFIX);
      if (!location.hasPrefix(PREFIX) || !name.matches("[^/\\p{Cntrl}]+(/[^/\\p{Cntrl}]+)*")) {
        throw new IllegalArgumentException(
            "cannot import '"
                + location
                + "': name one document, such as stele:orders for config/orders. The store's addresses belong in stele.endpoints");
      }
      return new ImportLocation(name, !location.isOptional());
    }
  }

  static final class Loader implements ConfigDataLoader<ImportLocation> {
    @Override
    public ConfigData load(ConfigDataLoaderContext context, ImportLocation location) {
      return new ConfigData(
          List.of(
              new PropertySource<ImportLocation>(location.toString(), location) {
                @Override
                public @Nullable Object getProperty(String property) {
                  return null;
                }
              }));
    }
  }
}
