// SPDX-License-Identifier: Apache-2.0
package dev.stele.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.spi.ToolProvider;
import java.util.stream.Stream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Which changes of a public type fail the build. */
final class ApiComparisonTest {
  @TempDir Path directory;

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          interface A { void a(); }                 | interface A {}
          interface A { default void a() {} }       | interface A { void a(); }
          interface A {}                            | interface A extends Runnable {}
          interface A extends Cloneable {}          | interface A {}
          interface A { List<Set<Long>> a(); }      | interface A { List<Set<String>> a(); }
          interface A { void a(List<Long> l); }     | interface A { void a(List<String> l); }
          interface A { List<byte[]> a(); }         | interface A { List<long[]> a(); }
          interface A<K, V> { List<K> a(); }        | interface A<K, V> { List<V> a(); }
          interface A<K, V> { K a(); }              | interface A<K, V> { V a(); }
          interface A { List<? super Long> a(); }   | interface A { List<Long> a(); }
          interface A { void a(); }                 | interface A { void a() throws Exception; }
          interface A { void a(int... i); }         | interface A { void a(int[] i); }
          interface A { class B {} }                | interface A {}
          record A(int a) {}                        | record A(int a, int b) {}
          class A { public A(List<Long> l) {} }     | class A { public A(List<String> l) {} }
          class A { public List<Long> a; }          | class A { public List<String> a; }
          class A { protected void a() {} }         | class A { void a() {} }
          class A extends IllegalStateException {}  | class A extends RuntimeException {}
          class A {}                                | final class A {}
          enum A { B, C }                           | enum A { B }
          """)
  void breakingChangesAreReported(String released, String current) throws IOException {
    assertThat(changes(released, current)).isNotEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          interface A {}             | interface A { default void a() {} static void b() {} }
          interface A { void a(); }  | interface A { default void a() {} }
          interface A {}             | interface A { interface B extends Runnable { void b(); } }
          record A(int a) {}         | record A(int a, int b) { public A(int a) { this(a, 0); } }
          class A { void a() {} }    | class A {}
          class A { List<Long> a; }  | class A { List<String> a; }
          class A {} class B { public void b() {} } | class A {}
          class A { class B { public void b() {} } } | class A { class B {} }
          class A { class B {} }     | class A {}
          enum A { B }               | enum A { B, C }
          """)
  void compatibleChangesPass(String released, String current) throws IOException {
    assertThat(changes(released, current)).isEmpty();
  }

  private List<String> changes(String released, String current) throws IOException {
    return ApiComparison.breakingChanges(compile("old", released), compile("new", current));
  }

  private byte[] compile(String version, String type) throws IOException {
    Path source =
        Files.writeString(directory.resolve("A.java"), "import java.util.*; public " + type);
    Path output = directory.resolve(version);
    String[] arguments = {
      "-proc:none", "-cp", output.toString(), "-d", output.toString(), source.toString()
    };
    assertThat(ToolProvider.findFirst("javac").orElseThrow().run(System.out, System.err, arguments))
        .isZero();
    Map<String, byte[]> classes = new TreeMap<>();
    try (Stream<Path> files = Files.list(output)) {
      for (Path file : files.toList()) {
        classes.put(file.getFileName().toString().replace(".class", ""), Files.readAllBytes(file));
      }
    }
    return ApiComparison.jar(classes);
  }
}
