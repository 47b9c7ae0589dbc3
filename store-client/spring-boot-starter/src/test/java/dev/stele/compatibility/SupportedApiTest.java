// SPDX-License-Identifier: Apache-2.0
package dev.stele.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.reflect.AccessFlag;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/**
 * The table of the supported Java API matches the code. The test is in this module because no other
 * depends on all of that API.
 */
final class SupportedApiTest {
  @Test
  void everyListedPackageAndClassExists() throws IOException {
    Set<String> compiled = SupportedApi.compiledClasses().keySet();
    assertThat(SupportedApi.read().entries())
        .isNotEmpty()
        .doesNotHaveDuplicates()
        .allMatch(entry -> compiled.stream().anyMatch(it -> SupportedApi.covers(entry, it)));
  }

  @Test
  void publicTypesOfTheClientAndTheStarterAreListedOrInternal() throws IOException {
    SupportedApi api = SupportedApi.read();
    Set<String> unlisted = new TreeSet<>();
    for (Map.Entry<String, Path> type : SupportedApi.compiledClasses().entrySet()) {
      String name = type.getKey();
      if (name.matches("dev\\.stele\\.(client|spring)\\.[^$]+")
          && !name.contains(".internal.")
          && !api.includes(name)
          && ClassFile.of().parse(type.getValue()).flags().has(AccessFlag.PUBLIC)) {
        unlisted.add(name);
      }
    }
    assertThat(unlisted).as("public types that %s does not list", SupportedApi.PAGE).isEmpty();
  }
}
