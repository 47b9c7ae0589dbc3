// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import java.util.List;
import java.util.Map;
import java.util.ServiceConfigurationError;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.cfg.MapperBuilder;

/**
 * Warns about the application's Jackson 2 modules, which may have shaped stored bodies but which
 * Jackson 3 cannot load. A refusal would be wrong, because a module may serve only another library.
 */
final class Jackson2Modules {
  /** Jackson 3 has these built in, or they affect only speed. */
  private static final Set<String> HARMLESS =
      Set.of(
          "JavaTimeModule",
          "Jdk8Module",
          "ParameterNamesModule",
          "AfterburnerModule",
          "BlackbirdModule");

  /**
   * A part of the package whose classes or annotations each module serves. Any other module may
   * concern any type. Guava's package lacks "com.", so that shading does not relocate the text.
   */
  private static final Map<String, String> PACKAGES =
      Map.of(
          "KotlinModule", "kotlin.",
          "DefaultScalaModule", "scala.",
          "GuavaModule", "google.common.",
          "JodaModule", "org.joda.time.",
          "JodaMoneyModule", "org.joda.money.",
          "JsonOrgModule", "org.json.",
          "JsonNullableModule", "org.openapitools.jackson.nullable.",
          "JaxbAnnotationModule", "javax.xml.bind.",
          "JakartaXmlBindAnnotationModule", "jakarta.xml.bind.");

  private static final Set<String> reported = ConcurrentHashMap.newKeySet();

  private Jackson2Modules() {}

  /** Names each module once in a process, at the first kind that the module may concern. */
  static void warn(String kind, TypeTraits traits) {
    List<String> modules = ignored(traits).stream().filter(reported::add).toList();
    if (!modules.isEmpty()) {
      LoggerFactory.getLogger(Jackson2Modules.class)
          .atWarn()
          .log(
              "Kinds.json uses Jackson 3, and ignores the Jackson 2 modules "
                  + modules
                  + ". If a module applies to the type of the kind "
                  + kind
                  + " or of another kind, bodies may be written and read in another form. Add the"
                  + " module's release for Jackson 3, or pass your own mapper's functions to"
                  + " Kinds.of");
    }
  }

  private static List<String> ignored(TypeTraits traits) {
    try {
      Class<?> service =
          Class.forName("com.fasterxml.jackson.databind.Module", false, traits.loader());
      // The module-info cannot declare a service of a library that may be absent.
      Jackson2Modules.class.getModule().addUses(service);
      return ServiceLoader.load(service, traits.loader()).stream()
          .map(ServiceLoader.Provider::type)
          .filter(module -> mayMatter(module.getSimpleName(), traits))
          .map(Class::getName)
          .toList();
    } catch (ClassNotFoundException _) {
      return List.of();
    } catch (ServiceConfigurationError | LinkageError e) {
      return List.of("which cannot be listed: " + e);
    }
  }

  private static boolean mayMatter(String module, TypeTraits traits) {
    return !HARMLESS.contains(module)
        && (!PACKAGES.containsKey(module) || traits.uses(PACKAGES.get(module)))
        && MapperBuilder.findModules(traits.loader()).stream()
            .noneMatch(successor -> successor.getClass().getSimpleName().equals(module));
  }
}
