// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.cloud.CloudPlatform;
import org.springframework.boot.context.config.ConfigData;
import org.springframework.boot.context.config.ConfigDataEnvironmentPostProcessor;
import org.springframework.boot.context.config.ConfigDataLoader;
import org.springframework.boot.context.config.ConfigDataLoaderContext;
import org.springframework.boot.context.config.ConfigDataLocation;
import org.springframework.boot.context.config.ConfigDataLocationResolver;
import org.springframework.boot.context.config.ConfigDataLocationResolverContext;
import org.springframework.boot.context.config.ConfigDataResource;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.core.env.AbstractEnvironment;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.Environment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.PropertySource;

/**
 * Lets Spring Boot import one document into a scratch environment, so that its own rules decide
 * which sections are valid and active.
 */
final class ActiveSections extends ConfigDataResource {
  private static final String HANDLE = "stele-sections";
  private static final Pattern TOO_LATE =
      Pattern.compile(
          "spring\\.(config\\.import|profiles\\.(active|include|default|group))([.\\[].*)?");

  private final String key;
  private final List<PropertySource<?>> all;

  private ActiveSections(String key, List<PropertySource<?>> all) {
    this.key = key;
    this.all = all;
  }

  /** Returns the active sections, highest precedence first. */
  static List<Map<String, Object>> of(
      String key, List<PropertySource<?>> all, Environment environment) {
    Map<String, Object> settings =
        Map.of(
            HANDLE,
            new ActiveSections(key, all),
            "spring.config.location",
            HANDLE + ":document",
            "spring.profiles.active",
            String.join(",", environment.getActiveProfiles()),
            "spring.profiles.default",
            String.join(",", environment.getDefaultProfiles()),
            "spring.profiles.validate",
            false,
            "spring.main.cloud-platform",
            Objects.requireNonNullElse(CloudPlatform.getActive(environment), CloudPlatform.NONE)
                .name());
    AbstractEnvironment scratch = new AbstractEnvironment() {};
    scratch.getPropertySources().addLast(new MapPropertySource(HANDLE, settings));
    scratch
        .getPropertySources()
        .addLast(
            new PropertySource<Object>("placeholders") {
              @Override
              public @Nullable Object getProperty(String property) {
                return property.startsWith("spring.config")
                        || property.startsWith("spring.profiles")
                    ? null
                    : environment.getProperty(property);
              }
            });
    ConfigDataEnvironmentPostProcessor.applyTo(scratch);
    return scratch.getPropertySources().stream()
        .filter(all::contains)
        .map(section -> properties((EnumerablePropertySource<?>) section))
        .toList();
  }

  /** Profiles and imports are settled before the store's address is known. */
  private static Map<String, Object> properties(EnumerablePropertySource<?> section) {
    Map<String, Object> properties = new LinkedHashMap<>();
    for (String property : section.getPropertyNames()) {
      if (TOO_LATE.matcher(ConfigurationPropertyName.adapt(property, '.').toString()).matches()) {
        throw new IllegalArgumentException(
            property + " can only be set in the application's local configuration");
      }
      properties.put(property, section.getProperty(property));
    }
    return properties;
  }

  @Override
  public String toString() {
    return key;
  }

  static final class Loader
      implements ConfigDataLocationResolver<ActiveSections>, ConfigDataLoader<ActiveSections> {
    @Override
    public boolean isResolvable(
        ConfigDataLocationResolverContext context, ConfigDataLocation location) {
      return location.hasPrefix(HANDLE + ":");
    }

    @Override
    public List<ActiveSections> resolve(
        ConfigDataLocationResolverContext context, ConfigDataLocation location) {
      return List.of(context.getBinder().bind(HANDLE, ActiveSections.class).get());
    }

    @Override
    public ConfigData load(ConfigDataLoaderContext context, ActiveSections sections) {
      return new ConfigData(sections.all, ConfigData.Option.IGNORE_IMPORTS);
    }
  }
}
