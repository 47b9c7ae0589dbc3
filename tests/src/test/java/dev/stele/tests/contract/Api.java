// SPDX-License-Identifier: Apache-2.0
package dev.stele.tests.contract;

import dev.stele.client.StoreClient;
import dev.stele.client.kind.BodyCodec;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.lang.reflect.WildcardType;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The methods of the interfaces that are reachable from {@link StoreClient}. */
final class Api {
  private static final Set<Class<?>> REACHABLE = new HashSet<>();

  static {
    visit(StoreClient.class);
  }

  private Api() {}

  static List<String> methods() {
    return REACHABLE.stream()
        .filter(Api::isImplementedByClient)
        .flatMap(type -> Stream.of(type.getMethods()))
        .filter(method -> !Modifier.isStatic(method.getModifiers()))
        .map(Api::signature)
        .distinct()
        .sorted()
        .toList();
  }

  /** False for values, and for the callbacks that applications implement. */
  static boolean isImplementedByClient(Class<?> type) {
    return REACHABLE.contains(type)
        && type.isInterface()
        && !type.isSealed()
        && !type.isAnnotationPresent(FunctionalInterface.class)
        && type != BodyCodec.class;
  }

  /** Such as {@code Facts.get}, for all overloads. */
  static String name(Method method) {
    return method.getDeclaringClass().getSimpleName() + "." + method.getName();
  }

  static String signature(Method method) {
    return Stream.of(method.getParameterTypes())
        .map(Class::getSimpleName)
        .collect(Collectors.joining(", ", name(method) + "(", ")"));
  }

  private static void visit(Type type) {
    if (type instanceof ParameterizedType generic) {
      visit(generic.getRawType());
      Stream.of(generic.getActualTypeArguments()).forEach(Api::visit);
    } else if (type instanceof WildcardType wildcard) {
      Stream.of(wildcard.getLowerBounds()).forEach(Api::visit);
      Stream.of(wildcard.getUpperBounds()).forEach(Api::visit);
    } else if (type instanceof Class<?> plain
        && plain.getName().startsWith("dev.stele.client.")
        && REACHABLE.add(plain)) {
      for (Method method : plain.getMethods()) {
        visit(method.getGenericReturnType());
        Stream.of(method.getGenericParameterTypes()).forEach(Api::visit);
      }
    }
  }
}
