// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.AnnotationIntrospector;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.PropertyName;
import tools.jackson.databind.cfg.MapperConfig;
import tools.jackson.databind.introspect.AnnotatedClass;
import tools.jackson.databind.introspect.AnnotatedField;
import tools.jackson.databind.introspect.AnnotatedMethod;
import tools.jackson.databind.introspect.AnnotatedParameter;
import tools.jackson.databind.introspect.BeanPropertyDefinition;
import tools.jackson.databind.introspect.PotentialCreator;

/**
 * Chooses between a class's two constructors. The one without arguments is preferred, because it
 * leaves a field's default in place if a body lacks the field.
 */
final class Constructors {

  private Constructors() {}

  /**
   * Whether only {@code constructor} can restore some state: a parameter has a getter, but neither
   * a setter nor a field of its name, and a field has no property of its name.
   */
  static boolean isNeeded(
      PotentialCreator constructor, AnnotatedClass type, MapperConfig<?> config) {
    if (!constructor.creator().isPublic()
        || !constructor.introspectParamNames(config).hasNameOrInjectForAllParams(config)) {
      return false;
    }
    AnnotationIntrospector annotations = config.getAnnotationIntrospector();
    List<List<String>> getters = new ArrayList<>();
    Set<String> settable = new HashSet<>();
    for (AnnotatedMethod method : type.memberMethods()) {
      String name = method.getName();
      if (method.getParameterCount() == 0) {
        getters.add(names(name, "get|is", annotations.findNameForSerialization(config, method)));
      } else if (method.getParameterCount() == 1) {
        settable.addAll(names(name, "set", annotations.findNameForDeserialization(config, method)));
      }
    }
    boolean hiddenState = false;
    for (AnnotatedField field : type.fields()) {
      PropertyName explicit = annotations.findNameForDeserialization(config, field);
      String name = capitalized(field.getName());
      hiddenState |=
          explicit == null
              && !field.isPublic()
              && !field.isTransient()
              && getters.stream().noneMatch(getter -> getter.contains(name))
              && !settable.contains(name);
      settable.addAll(names(name, "", explicit));
    }
    getters.removeIf(getter -> getter.stream().anyMatch(settable::contains));
    return hiddenState
        && IntStream.range(0, constructor.paramCount())
            .mapToObj(constructor::implicitNameSimple)
            .filter(name -> name != null)
            .map(Constructors::capitalized)
            .anyMatch(name -> getters.stream().anyMatch(getter -> getter.contains(name)));
  }

  /**
   * Refuses a class that Jackson 2 built without arguments and Jackson 3 built with arguments, if
   * the results could differ.
   *
   * @param current the class as this codec reads it
   * @param standard the class as Jackson 3 reads it by default
   */
  static void check(BeanDescription current, BeanDescription standard) {
    if (current.findProperties().stream()
        .anyMatch(BeanPropertyDefinition::hasConstructorParameter)) {
      return;
    }
    boolean hiddenState =
        standard.findProperties().stream().filter(BeanPropertyDefinition::hasField).count()
            < standard.getClassInfo().getFieldCount();
    for (BeanPropertyDefinition property : standard.findProperties()) {
      if (!isPlain(property, hiddenState)) {
        throw new IllegalStateException(
            standard.getBeanClass().getName()
                + " has an ambiguous constructor: Jackson 3 passes \""
                + property.getName()
                + "\" to the constructor with arguments, but Jackson 2 calls the constructor"
                + " without arguments. Add @JsonCreator to the constructor that is meant: the one"
                + " with arguments, unless Jackson 2 stored your facts");
      }
    }
  }

  /** Whether a property needs no constructor. A constructor may compute hidden state from it. */
  private static boolean isPlain(BeanPropertyDefinition property, boolean hiddenState) {
    AnnotatedParameter parameter = property.getConstructorParameter();
    if (parameter == null || !property.couldSerialize()) {
      return true;
    }
    if (property.hasSetter()) {
      return property.getSetter().getParameterType(0).equals(parameter.getType());
    }
    AnnotatedField field = property.getField();
    return !hiddenState
        && field != null
        && !Modifier.isFinal(field.getModifiers())
        && field.getType().equals(parameter.getType());
  }

  /** The capitalized names of a member's property: after its prefix, and in its annotation. */
  private static List<String> names(String member, String prefix, @Nullable PropertyName explicit) {
    String implicit = member.replaceFirst("^(" + prefix + ")", "");
    if (explicit != null) {
      return List.of(capitalized(implicit), capitalized(explicit.getSimpleName()));
    }
    return prefix.isEmpty() || !implicit.equals(member)
        ? List.of(capitalized(implicit))
        : List.of();
  }

  private static String capitalized(String name) {
    return name.isEmpty() ? name : Character.toUpperCase(name.charAt(0)) + name.substring(1);
  }
}
