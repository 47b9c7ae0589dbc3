// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.internal;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.PropertySourcesPlaceholdersResolver;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.env.OriginTrackedMapPropertySource;
import org.springframework.boot.origin.TextResourceOrigin;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.StandardEnvironment;

/** Tells the properties of a Spring test from those of the application that it tests. */
public final class TestProperties {
  /** The name of the starter's own overrides. */
  public static final String OVERRIDES = "steleTestNode";

  /** Where Maven, Gradle and the IDEs put a test's resources. */
  private static final Pattern TEST_OUTPUT =
      Pattern.compile("/(test-classes|(build/resources|out|bin)/(test|\\w+Test))/");

  private TestProperties() {}

  /** False if the test opts out of isolation, or sets {@code property} itself. */
  public static boolean mayReplace(String property, ConfigurableEnvironment environment) {
    return allowsIsolation(environment) && ownValues(property, environment).isEmpty();
  }

  /** Empty unless the test sets {@code property}, and nothing overrides it with another value. */
  public static Optional<List<String>> ownValues(
      String property, ConfigurableEnvironment environment) {
    Bindable<List<String>> list = Bindable.listOf(String.class);
    Binder all = declaredOr(source -> true, environment);
    return Optional.ofNullable(own(environment).bind(property, list).orElse(null))
        .filter(values -> values.equals(all.bind(property, list).orElse(null)));
  }

  public static boolean allowsIsolation(ConfigurableEnvironment environment) {
    return environment.getProperty("stele.test.isolate-node", Boolean.class, true);
  }

  /** From the test's annotations and its {@code DynamicPropertySource} methods. */
  public static Binder declared(ConfigurableEnvironment environment) {
    return declaredOr(source -> false, environment);
  }

  /** Also from the test's resources, which a variable or another file can override. */
  public static Binder own(ConfigurableEnvironment environment) {
    return declaredOr(source -> TEST_OUTPUT.matcher(url(source)).find(), environment);
  }

  private static Binder declaredOr(
      Predicate<PropertySource<?>> isOwn, ConfigurableEnvironment environment) {
    List<PropertySource<?>> all = environment.getPropertySources().stream().toList();
    int system =
        all.indexOf(
            PropertySource.named(StandardEnvironment.SYSTEM_PROPERTIES_PROPERTY_SOURCE_NAME));
    List<PropertySource<?>> own =
        all.stream()
            .filter(it -> all.indexOf(it) < system || isOwn.test(it))
            .filter(it -> !ConfigurationPropertySources.isAttachedConfigurationPropertySource(it))
            .filter(it -> !it.getName().equals(OVERRIDES))
            .toList();
    return new Binder(
        ConfigurationPropertySources.from(own),
        new PropertySourcesPlaceholdersResolver(environment));
  }

  /** Empty unless the source is a file. */
  private static String url(PropertySource<?> source) {
    try {
      return source instanceof OriginTrackedMapPropertySource file
              && file.getPropertyNames().length > 0
              && file.getOrigin(file.getPropertyNames()[0]) instanceof TextResourceOrigin origin
              && origin.getResource() != null
          ? origin.getResource().getURL().toString()
          : "";
    } catch (IOException notAFile) {
      return "";
    }
  }
}
