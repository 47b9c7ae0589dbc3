// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonProperty;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.Kinds;
import java.net.URL;
import java.net.URLClassLoader;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.ObjectMapper;

/** The client in an application that excludes Jackson, or selects older annotations. */
final class MissingJacksonTest {
  record Machine(String zone) {}

  /** Has its own copy of the client and Jackson, without the classes that start with a prefix. */
  private static URLClassLoader without(String prefix) {
    URL[] copies =
        Stream.of(Kinds.class, ObjectMapper.class, JsonParser.class, JsonProperty.class)
            .map(type -> type.getProtectionDomain().getCodeSource().getLocation())
            .toArray(URL[]::new);
    return new URLClassLoader(copies, ClassLoader.getPlatformClassLoader()) {
      @Override
      protected Class<?> findClass(String name) throws ClassNotFoundException {
        if (name.startsWith(prefix)) {
          throw new ClassNotFoundException(name);
        }
        return findResource(name.replace('.', '/') + ".class") == null
            ? Class.forName(name)
            : super.findClass(name);
      }
    };
  }

  @Test
  void otherKindsDoNotLoadJackson() throws Exception {
    try (URLClassLoader loader = without("tools.jackson")) {
      Object kind =
          loader.loadClass(Kinds.class.getName()).getMethod("json", String.class).invoke(null, "k");
      Object schema =
          loader
              .loadClass(DerivedSchema.class.getName())
              .getMethod("of", loader.loadClass(FactKind.class.getName()))
              .invoke(null, kind);
      assertThat(schema).isEqualTo(Optional.empty());
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"tools.jackson", "com.fasterxml.jackson.annotation.JsonApplyView"})
  void aTypedKindNamesTheDependency(String missing) throws Exception {
    try (URLClassLoader loader = without(missing)) {
      var json =
          loader.loadClass(Kinds.class.getName()).getMethod("json", String.class, Class.class);
      assertThatThrownBy(() -> json.invoke(null, "machine", Machine.class))
          .cause()
          .isInstanceOf(IllegalStateException.class)
          .hasMessageContainingAll("the kind machine", "jackson-databind", "jackson-annotations");
    }
  }
}
