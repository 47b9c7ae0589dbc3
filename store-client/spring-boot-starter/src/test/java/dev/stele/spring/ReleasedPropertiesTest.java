// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import dev.stele.testsupport.ReleasedInterface;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/** The Spring properties of 1.2.0 keep their names, types and defaults. */
final class ReleasedPropertiesTest {
  private static final String METADATA = "spring-configuration-metadata.json";

  @Test
  void everyReleasedPropertyIsUnchanged() throws IOException {
    ReleasedInterface released = new ReleasedInterface(METADATA);
    released.assertKept(
        properties(released.path()), properties(Path.of("target/classes/META-INF", METADATA)));
  }

  private static List<String> properties(Path metadata) throws IOException {
    List<String> properties = new ArrayList<>();
    for (JsonNode it : new ObjectMapper().readTree(metadata.toFile()).path("properties")) {
      properties.add(it.path("name") + " " + it.path("type") + " " + it.path("defaultValue"));
    }
    return properties;
  }
}
