// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.admission.JsonSchemaValidator.BadJsonException;
import dev.stele.server.core.model.Bytes;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The verdicts of release 1.2.0, in cases where the validator library now decides differently. */
final class StoredSchemaVerdictsTest {
  private static Optional<String> violation(String keywords, String body) throws BadJsonException {
    String schema =
        keywords.replace("DRAFT7", "\"$schema\":\"http://json-schema.org/draft-07/schema#\"");
    return JsonSchemaValidator.compile("{" + schema + "}").violation(Bytes.utf8(body));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          "type":"integer","minimum":0                            | 1e19                   | true
          "type":"integer","maximum":2147483647                   | 1e19                   | false
          "type":["integer","null"],"maximum":9223372036854775807 | 1e19                   | false
          "maxLength":1e19                                        | "a"                    | true
          "type":"number"                                         | 1e400                  | true
          "type":"integer"                                        | 1e400                  | false
          "maximum":1                                             | 1e400                  | false
          "exclusiveMinimum":0                                    | -1e400                 | false
          "maximum":1e400                                         | 1                      | true
          "multipleOf":2                                          | 9007199254740993       | true
          "multipleOf":0.01                                       | 19.90                  | true
          "multipleOf":2                                          | 3                      | false
          "uniqueItems":true                                      | [1,1.0]                | true
          "uniqueItems":true                                      | [1,1]                  | false
          "uniqueItems":true                                      | {"a":1,"b":1}          | false
          "const":1                                               | 1.0                    | true
          "const":[1]                                             | [1]                    | true
          "const":[1]                                             | [1.0]                  | false
          "enum":[{"a":1}]                                        | {"a":1}                | true
          "enum":[{"a":1}]                                        | {"a":1.0}              | false
          DRAFT7,"contains":{},"minContains":0                    | []                     | true
          DRAFT7,"contains":{},"maxContains":1                    | [1,2]                  | false
          DRAFT7,"format":"date-time"                             | "2020-01-01 10:00:00Z" | true
          DRAFT7,"format":"date-time"                             | "2020-01-01T10:00Z"    | false
          """)
  void theVerdictStays(String keywords, String body, boolean isValid) throws BadJsonException {
    assertThat(violation(keywords, body).isEmpty()).isEqualTo(isValid);
  }

  @Test
  void aCheckThatCannotRunIsATypedRefusal() throws BadJsonException {
    assertThat(violation("\"multipleOf\":2", "1e400").orElseThrow()).contains("multipleOf needs");
    assertThatThrownBy(() -> violation("\"$ref\":\"#/x\",\"x\":{\"$dynamicRef\":[]}", "1"))
        .isInstanceOf(BadJsonException.class)
        .hasMessageStartingWith("cannot be used");
  }
}
