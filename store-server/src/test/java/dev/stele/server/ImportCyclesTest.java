// SPDX-License-Identifier: Apache-2.0
package dev.stele.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** No file depends on a file of another package that depends on it in turn, in any module. */
final class ImportCyclesTest {
  /** Released interfaces with a static factory method, which has to name an implementation. */
  private static final Map<String, String> FACTORIES =
      Map.of(
          "dev.stele.client.StoreClientBuilder", "dev.stele.client.internal.DefaultStoreClient",
          "dev.stele.client.controller.WorkQueue",
              "dev.stele.client.internal.controller.BlockingWorkQueue");

  private static final Pattern NOT_CODE =
      Pattern.compile(
          "(?s)\"\"\".*?\"\"\"|\"(?:\\\\.|[^\"\\\\]++)*+\"|'(?:\\\\.|[^'\\\\])'|/\\*.*?\\*/|//[^\n]*");
  private static final Pattern QUALIFIED = Pattern.compile("(dev\\.stele[a-z0-9.]*\\.[A-Z]\\w*)");
  private static final Pattern SIMPLE = Pattern.compile("(?<![\\w.])([A-Z]\\w*)");

  /** Names that hide a class of the same package. */
  private static final Pattern DECLARED =
      Pattern.compile("(?:import [\\w.]+\\.|(?:class|record|enum|interface) )([A-Z]\\w*)");

  @Test
  void noCycleCrossesPackages() throws IOException {
    Map<String, Set<String>> uses = new TreeMap<>();
    for (Path source : SourceSizeTest.productionSources()) {
      String name =
          source
              .toString()
              .replace(File.separatorChar, '.')
              .replaceAll(".*\\.src\\.main\\.java\\.|\\.java$", "");
      uses.put(name, uses(name, Files.readString(source)));
    }
    FACTORIES.forEach((from, to) -> assertThat(uses.get(from).remove(to)).as(from).isTrue());
    assertThat(cycles(uses)).isEmpty();
  }

  @Test
  void findsACycleThroughAFileOfTheSamePackage() {
    Map<String, Set<String>> uses =
        Map.of(
            "dev.stele.a.A", uses("dev.stele.a.A", "import dev.stele.b.B; class A { B b; }"),
            "dev.stele.b.B", uses("dev.stele.b.B", "class B { C c; /* dev.stele.a.A */ }"),
            "dev.stele.b.C", uses("dev.stele.b.C", "class C { dev.stele.a.A a; }"));
    assertThat(cycles(uses))
        .contains("dev.stele.a.A <- dev.stele.b.C <- dev.stele.b.B <- dev.stele.a.A");
  }

  private static Set<String> uses(String name, String source) {
    String code = NOT_CODE.matcher(source).replaceAll("");
    Set<String> used = find(QUALIFIED, code);
    Set<String> simple = find(SIMPLE, code);
    simple.removeAll(find(DECLARED, code));
    simple.forEach(each -> used.add(packageOf(name) + "." + each));
    return used;
  }

  private static Set<String> find(Pattern pattern, String code) {
    return pattern
        .matcher(code)
        .results()
        .map(found -> found.group(1))
        .collect(Collectors.toCollection(TreeSet::new));
  }

  /** For each file, a shortest cycle that starts with its use of another package, if any. */
  private static List<String> cycles(Map<String, Set<String>> uses) {
    uses.values().forEach(used -> used.retainAll(uses.keySet()));
    List<String> cycles = new ArrayList<>();
    for (String start : uses.keySet()) {
      Map<String, String> reachedFrom = new HashMap<>();
      Deque<String> open = new ArrayDeque<>(List.of(start));
      while (!open.isEmpty() && !reachedFrom.containsKey(start)) {
        String file = open.remove();
        for (String used : uses.get(file)) {
          boolean follow = !file.equals(start) || !packageOf(used).equals(packageOf(start));
          if (follow && reachedFrom.putIfAbsent(used, file) == null) {
            open.add(used);
          }
        }
      }
      if (reachedFrom.containsKey(start)) {
        StringBuilder cycle = new StringBuilder(start);
        String at = start;
        do {
          at = reachedFrom.get(at);
          cycle.append(" <- ").append(at);
        } while (!at.equals(start));
        cycles.add(cycle.toString());
      }
    }
    return cycles;
  }

  private static String packageOf(String name) {
    return name.substring(0, name.lastIndexOf('.'));
  }
}
