// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.util.Map;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.ObjectMapper;

final class FlatJsonTest {
  private static final Map<String, Object> FIELDS = Map.of("a", 1, "b", true, "c", "\"é\\\n\0");

  @Test
  void writesWhatEarlierReleasesWrote() throws IOException {
    String text = FlatJson.format(FIELDS);

    assertThat(text)
        .isEqualTo(
            new ObjectMapper().valueToTree(FIELDS).toPrettyString().replace("\r", "") + "\n");
    assertThat(FlatJson.parse(text)).isEqualTo(FIELDS);
  }

  @Test
  void skipsFieldsOfOtherTypes() throws IOException {
    assertThat(FlatJson.parse("{\"x\": {\"a\": 2}, \"y\": [3], \"z\": null, \"b\": 1}"))
        .isEqualTo(Map.of("b", 1));
  }

  @Test
  void rejectsEveryTruncation() {
    String text = FlatJson.format(FIELDS).strip();
    for (int length = 1; length < text.length(); length++) {
      String truncated = text.substring(0, length);
      assertThatIOException().as(truncated).isThrownBy(() -> FlatJson.parse(truncated));
    }
  }
}
