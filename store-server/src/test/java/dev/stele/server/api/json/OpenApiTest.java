// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.json;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.GeneratedFile;
import java.io.IOException;
import org.junit.jupiter.api.Test;
import tools.jackson.core.util.DefaultIndenter;
import tools.jackson.core.util.DefaultPrettyPrinter;
import tools.jackson.core.util.Separators;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/** The CLI's {@code OpenApiIT} validates the file, and generates a client from it. */
final class OpenApiTest {
  @Test
  void theOpenApiFileIsCurrent() throws IOException {
    DefaultPrettyPrinter layout =
        new DefaultPrettyPrinter(
                Separators.createDefaultInstance()
                    .withObjectNameValueSpacing(Separators.Spacing.AFTER))
            .withObjectIndenter(new DefaultIndenter("  ", "\n"));
    GeneratedFile.assertCurrent(
        "store-server/src/main/resources/dev/stele/server/api/json/openapi.json",
        new ObjectMapper().writer().with(layout).writeValueAsString(document()) + "\n");
  }

  @Test
  void everyOperationHasItsCommentWithJsonNames() throws IOException {
    JsonNode paths = document().get("paths");
    assertThat(paths)
        .hasSize(JsonRoutes.ALL.size() + 1)
        .allSatisfy(path ->
            assertThat(path.path(path.has("post") ? "post" : "get").path("description").asString())
                .endsWith("."));
    assertThat(paths.get("/v1/leases/acquire").at("/post/description").asString())
        .contains("`waitMillis`");
  }

  private static JsonNode document() throws IOException {
    return new OpenApi(new ProtoComments()).document();
  }
}
