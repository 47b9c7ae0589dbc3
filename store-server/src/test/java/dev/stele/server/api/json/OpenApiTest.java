// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.json;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.core.util.DefaultIndenter;
import com.fasterxml.jackson.core.util.DefaultPrettyPrinter;
import com.fasterxml.jackson.core.util.Separators;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import dev.stele.server.GeneratedFile;
import java.io.IOException;
import org.junit.jupiter.api.Test;

/** The CLI's {@code OpenApiIT} validates the file, and generates a client from it. */
final class OpenApiTest {
  @Test
  void theOpenApiFileIsCurrent() throws IOException {
    DefaultPrettyPrinter layout =
        new DefaultPrettyPrinter(
                Separators.createDefaultInstance()
                    .withObjectFieldValueSpacing(Separators.Spacing.AFTER))
            .withObjectIndenter(new DefaultIndenter("  ", "\n"));
    GeneratedFile.assertCurrent(
        "store-server/src/main/resources/dev/stele/server/api/json/openapi.json",
        new ObjectMapper().writer(layout).writeValueAsString(document()) + "\n");
  }

  @Test
  void everyOperationHasItsCommentWithJsonNames() throws IOException {
    JsonNode paths = document().get("paths");
    assertThat(paths)
        .hasSize(JsonRoutes.ALL.size() + 1)
        .allSatisfy(path ->
            assertThat(path.path(path.has("post") ? "post" : "get").path("description").asText())
                .endsWith("."));
    assertThat(paths.get("/v1/leases/acquire").at("/post/description").asText())
        .contains("`waitMillis`");
  }

  private static JsonNode document() throws IOException {
    return new OpenApi(new ProtoComments()).document();
  }
}
