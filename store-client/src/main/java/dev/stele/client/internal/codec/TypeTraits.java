// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import java.lang.annotation.Annotation;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.lang.reflect.WildcardType;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** What a type, and the types that it contains, need from Jackson. */
final class TypeTraits {
  private static final String DATABIND = "tools.jackson.databind.";
  private static final String OLD_DATABIND = "com.fasterxml.jackson.databind.";
  private static final Pattern ACRONYM = Pattern.compile("(get|is|set)\\p{Lu}{2}.*");
  private static final Pattern ACCESSOR = Pattern.compile("(?:get|is|set)(.)(.*)");
  private static final Pattern EARLY_CAPITAL = Pattern.compile(".?\\P{Ll}");

  private final Set<Type> seen = new HashSet<>();
  private final Set<String> annotations = new HashSet<>();
  private final Class<?> root;
  private boolean databindAnnotations;
  private boolean twoSpellings;
  private boolean hiddenState;

  TypeTraits(Class<?> root) {
    this.root = root;
    visit(root);
  }

  /** Where to look for Jackson's modules. */
  @Nullable ClassLoader loader() {
    return root.getClassLoader() == null
        ? Thread.currentThread().getContextClassLoader()
        : root.getClassLoader();
  }

  /** Whether the name of one of its classes or annotations contains {@code text}. */
  boolean uses(String text) {
    return Stream.concat(seen.stream().map(Type::getTypeName), annotations.stream())
        .anyMatch(name -> name.contains(text));
  }

  boolean hasDatabindAnnotations() {
    return databindAnnotations;
  }

  /** Whether stored names may differ in case, as "url" of Jackson 2 and "URL" of Jackson 3 do. */
  boolean hasTwoSpellings() {
    return twoSpellings;
  }

  /**
   * Whether a field has no getter of its name, so that only another getter can fill it. Otherwise,
   * a getter without a field returns a derived collection, which must not be filled.
   */
  boolean hasHiddenState() {
    return hiddenState;
  }

  /** Jackson 3 names the property of {@code getRegion()} after a field {@code Region}. */
  private static boolean renamesGetter(Field field) {
    String name = field.getName();
    return isState(field)
        && EARLY_CAPITAL.matcher(name).lookingAt()
        && Stream.of(field.getDeclaringClass().getMethods())
            .map(method -> ACCESSOR.matcher(method.getName()))
            .filter(Matcher::matches)
            .map(parts -> parts.group(1).toLowerCase(Locale.ROOT) + parts.group(2))
            .anyMatch(property -> property.equalsIgnoreCase(name) && !property.equals(name));
  }

  private static boolean isHidden(Field field) {
    Class<?> owner = field.getDeclaringClass();
    Class<?> type = field.getType();
    boolean container =
        !isLibrary(type)
            || Iterable.class.isAssignableFrom(type)
            || Map.class.isAssignableFrom(type);
    return container
        && !owner.isRecord()
        && (field.getModifiers() & (Modifier.PUBLIC | Modifier.STATIC)) == 0
        && (!isState(field)
            || Stream.of(owner.getMethods())
                .noneMatch(it -> it.getName().equalsIgnoreCase("get" + field.getName())));
  }

  /**
   * Whether a class belongs to the JDK or Jackson, so that its fields say nothing about its JSON.
   */
  static boolean isLibrary(Class<?> type) {
    ClassLoader loader = type.getClassLoader();
    return loader == null
        || loader.equals(ClassLoader.getPlatformClassLoader())
        || isDatabind(type);
  }

  static boolean isDatabind(Class<?> type) {
    return type.getName().startsWith(DATABIND);
  }

  /**
   * Refuses the classes and annotations of Jackson 2's databind, unless Jackson 3's are beside
   * them. Jackson 3 would ignore them, and read stored fields as absent.
   */
  static void refuseJackson2(Object place, List<Class<?>> used) {
    for (Class<?> type : used) {
      if (type.getName().startsWith(OLD_DATABIND)) {
        String successor = type.getName().replace(OLD_DATABIND, DATABIND);
        if (used.stream().noneMatch(it -> it.getName().equals(successor))) {
          throw new IllegalStateException(
              place
                  + " uses "
                  + type.getName()
                  + " of Jackson 2, but Kinds.json uses Jackson 3. Import it from tools.jackson.databind instead, or pass your own mapper's functions to Kinds.of");
        }
      }
    }
  }

  static boolean isState(Field field) {
    return !field.isSynthetic()
        && (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0;
  }

  /** An element of an annotation whose class may not be visible here; null if it has none. */
  static @Nullable Object element(Annotation annotation, String name) {
    try {
      return annotation.annotationType().getMethod(name).invoke(annotation);
    } catch (ReflectiveOperationException absent) {
      return null;
    }
  }

  private void visit(@Nullable Type type) {
    if (type == null || !seen.add(type)) {
      return;
    }
    if (type instanceof ParameterizedType generic) {
      visit(generic.getRawType());
      Stream.of(generic.getActualTypeArguments()).forEach(this::visit);
    } else if (type instanceof WildcardType wildcard) {
      visit(wildcard.getUpperBounds()[0]);
    } else if (type instanceof Class<?> plain) {
      visit(plain.getComponentType());
      refuseJackson2(root, List.of(plain));
      if (!isLibrary(plain)) {
        visitMembers(plain);
      }
    }
  }

  private void visitMembers(Class<?> type) {
    visitAnnotations(type);
    visit(type.getGenericSuperclass());
    Stream.of(type.getGenericInterfaces()).forEach(this::visit);
    if (type.isSealed()) {
      Stream.of(type.getPermittedSubclasses()).forEach(this::visit);
    }
    for (Field field : type.getDeclaredFields()) {
      hiddenState |= isHidden(field);
      twoSpellings |= renamesGetter(field);
      if (isState(field) && !RoundTrip.isIgnored(field)) {
        visitAnnotations(field);
        visit(field.getGenericType());
      }
    }
    for (Method method : type.getDeclaredMethods()) {
      visitAnnotations(method);
      twoSpellings |= ACRONYM.matcher(method.getName()).matches();
    }
  }

  private void visitAnnotations(AnnotatedElement member) {
    refuseJackson2(
        member,
        Stream.of(member.getAnnotations()).<Class<?>>map(Annotation::annotationType).toList());
    for (Annotation annotation : member.getAnnotations()) {
      String name = annotation.annotationType().getName();
      annotations.add(name);
      databindAnnotations |= isDatabind(annotation.annotationType());
      if (name.endsWith(".JsonSubTypes")
          && element(annotation, "value") instanceof Annotation[] subtypes) {
        Stream.of(subtypes).forEach(subtype -> visit((Type) element(subtype, "value")));
      }
    }
  }
}
