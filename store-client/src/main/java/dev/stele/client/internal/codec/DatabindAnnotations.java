// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import java.lang.annotation.Annotation;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.cfg.MapperConfig;
import tools.jackson.databind.introspect.Annotated;
import tools.jackson.databind.introspect.AnnotatedClass;
import tools.jackson.databind.introspect.JacksonAnnotationIntrospector;
import tools.jackson.databind.introspect.PotentialCreator;

/**
 * Reads the annotations of each class and property that Jackson meets, and refuses those that only
 * Jackson 2 understands. {@link TypeTraits} finds most of them earlier, but not all subtypes.
 */
sealed class DatabindAnnotations extends JacksonAnnotationIntrospector {
  private static final long serialVersionUID = 1L;

  @Override
  public @Nullable Object findSerializer(MapperConfig<?> config, Annotated member) {
    check(member);
    return super.findSerializer(config, member);
  }

  @Override
  public @Nullable Object findDeserializer(MapperConfig<?> config, Annotated member) {
    check(member);
    return super.findDeserializer(config, member);
  }

  @Override
  public @Nullable PotentialCreator findPreferredCreator(
      MapperConfig<?> config,
      AnnotatedClass type,
      List<PotentialCreator> constructors,
      List<PotentialCreator> factories,
      Optional<PotentialCreator> noArguments) {
    boolean undecided =
        constructors.size() == 1
            && noArguments.filter(it -> !it.isAnnotated()).isPresent()
            && Stream.concat(constructors.stream(), factories.stream())
                .noneMatch(PotentialCreator::isAnnotated);
    return undecided && Constructors.isNeeded(constructors.getFirst(), type, config)
        ? constructors.getFirst()
        : null;
  }

  private static void check(Annotated member) {
    List<Class<?>> used =
        Stream.<Class<?>>concat(
                Stream.of(member.getRawType()), annotations(member).map(Annotation::annotationType))
            .toList();
    TypeTraits.refuseJackson2(member, used);
  }

  private static Stream<Annotation> annotations(Annotated member) {
    try {
      return member.annotations();
    } catch (NullPointerException _) {
      // Jackson 3.0 throws for a member without annotations. Only a deprecated method could tell.
      return Stream.empty();
    }
  }

  /**
   * Ignores annotations such as {@code @JsonNaming}, but not those such as {@code @JsonProperty}.
   */
  static final class Ignored extends DatabindAnnotations {
    private static final long serialVersionUID = 1L;

    @Override
    protected <A extends Annotation> @Nullable A _findAnnotation(Annotated member, Class<A> type) {
      return TypeTraits.isDatabind(type) ? null : member.getAnnotation(type);
    }

    @Override
    protected boolean _hasAnnotation(Annotated member, Class<? extends Annotation> type) {
      return _findAnnotation(member, type) != null;
    }

    @Override
    protected boolean _hasOneOf(Annotated member, Class<? extends Annotation>[] types) {
      return Stream.of(types).anyMatch(type -> _hasAnnotation(member, type));
    }
  }
}
