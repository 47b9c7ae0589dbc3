// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/** The Spring properties of every release keep their names, types and defaults. */
final class ReleasedPropertiesTest {
  private static final String METADATA = "spring-configuration-metadata.json";

  @Test
  void everyReleasedPropertyIsUnchanged() throws IOException {
    List<String> current = properties(Path.of("target/classes/META-INF", METADATA));
    try (Stream<Path> releases = Files.list(Path.of("../../tests/src/test/released"))) {
      assertThat(releases.map(release -> release.resolve(METADATA)).filter(Files::exists))
          .isNotEmpty()
          .allSatisfy(file -> assertThat(properties(file)).isNotEmpty().isSubsetOf(current));
    }
  }

  private static List<String> properties(Path metadata) throws IOException {
    List<String> properties = new ArrayList<>();
    for (JsonNode it : new ObjectMapper().readTree(metadata.toFile()).path("properties")) {
      properties.add(it.path("name") + " " + it.path("type") + " " + it.path("defaultValue"));
    }
    return properties;
  }
}
