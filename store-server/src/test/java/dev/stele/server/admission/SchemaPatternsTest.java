// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import dev.stele.server.admission.JsonSchemaValidator.BadJsonException;
import dev.stele.server.admission.JsonSchemaValidator.CompiledSchemas;
import dev.stele.server.core.model.Bytes;
import java.util.stream.IntStream;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Assume;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The memory of a schema's patterns is limited, and known before they are compiled. */
final class SchemaPatternsTest {
  private static final long MIB = 1 << 20;

  @Property(tries = 5_000)
  void estimateIsNeverBelowTheCompiledSize(@ForAll("patterns") String pattern) {
    double estimate = PatternSize.instructions(pattern);
    Assume.that(estimate < 100_000);
    int size;
    try {
      size = Pattern.compile(pattern).programSize();
    } catch (PatternSyntaxException invalid) {
      size = 0;
    }
    Assume.that(size > 0);

    assertThat(estimate).isGreaterThanOrEqualTo(size);
  }

  /** Fragments whose meaning depends on their neighbors, inside of repeated groups and classes. */
  @Provide
  Arbitrary<String> patterns() {
    String fragments =
        "a b 4 ! - ^ $ . : , | ( ) [ ] { } * + ? 😀 (?i) (?: (?P<n> [^ [:alpha:] :] \\ \\Q \\E \\( \\)"
            + " \\] \\d \\b \\pL \\p{Greek} \\x41 \\x{41} \\101 {0} {00} {7} {7,} {0,7} {3,7} {,7} {07}";
    Arbitrary<String> fragment = Arbitraries.of(fragments.split(" ", -1));
    Arbitrary<String> frame =
        Arbitraries.of("#", "#", "(#)", "(#){9}", "(?:#){2,9}", "[#]", "[#]{9}");
    return Arbitraries.recursive(
        () -> fragment,
        inner ->
            Arbitraries.oneOf(inner, fragment)
                .list()
                .ofMaxSize(4)
                .flatMap(parts -> frame.map(it -> it.replace("#", String.join("", parts)))),
        1,
        3);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$",
        "^([a-z0-9-]{1,63}\\.){1,127}$",
        "^(.{0,255}\\n){0,100}$",
        "[({]{1000}\\({1000}\\Q){1000}\\E{1000}",
        "(a{100})(?i)\\Q\\E{100}",
        "[!-[:alpha:](a{100}){100}]",
        "(a{100}[!-\\x41-[:alpha:])(]){100}"
      })
  void estimateIsCloseToTheCompiledSize(String pattern) {
    double size = Pattern.compile(pattern).programSize();

    assertThat(PatternSize.instructions(pattern)).isBetween(size, 1.5 * size);
  }

  /** It has over 500,000 instructions, which RE2/J 1.9 refuses. */
  @Test
  void largePatternOfAnEarlierReleaseStillValidates() throws BadJsonException {
    JsonSchemaValidator schema =
        JsonSchemaValidator.compile("{\"pattern\":\"^(.{0,255}\\\\n){0,1000}$\"}", 64 * MIB);

    assertThat(schema.violation(Bytes.utf8("\"a line\\n\""))).isEmpty();
    assertThat(schema.violation(Bytes.utf8("\"half a line\""))).isPresent();
  }

  @Test
  void patternsOfASchemaShareItsLimit() throws BadJsonException {
    JsonSchemaValidator unused = JsonSchemaValidator.compile(patternsOfOneMib(3), 4 * MIB);

    assertThatThrownBy(() -> JsonSchemaValidator.compile(patternsOfOneMib(5), 4 * MIB))
        .isInstanceOf(BadJsonException.class)
        .hasMessageContaining("its patterns need more than 4 MiB");
  }

  @Test
  void unicodeClassesCountTowardTheLimit() {
    String schema = "{\"pattern\":\"" + "\\\\pL".repeat(2_000) + "\"}";

    assertThatThrownBy(() -> JsonSchemaValidator.compile(schema, 4 * MIB))
        .hasMessageContaining("its patterns need more than 4 MiB");
  }

  @Test
  void referencesToAPatternShareItsMemory() throws BadJsonException {
    String references = "{\"$ref\":\"#/$defs/a\"},".repeat(20);
    String schema =
        "{\"$defs\":{\"a\":" + patternsOfOneMib(1) + "},\"allOf\":[" + references + "{}]}";

    assertThat(JsonSchemaValidator.compile(schema, 4 * MIB).violation(Bytes.utf8("\"b\"")))
        .isPresent();
  }

  @Test
  void cacheIsChargedForPatterns() throws BadJsonException {
    CompiledSchemas schemas = new CompiledSchemas(4 * MIB);

    schemas.get(patternsOfOneMib(2));
    schemas.get(patternsOfOneMib(3));

    assertThat(schemas.count()).isOne();
    assertThat(schemas.bytes()).isBetween(3 * MIB, 4 * MIB);
  }

  @Test
  void patternThatOverflowsTheStackGetsAnError() throws BadJsonException {
    String nested = "(".repeat(30_000) + "a" + ")".repeat(30_000);
    assertThatThrownBy(() -> JsonSchemaValidator.compile("{\"pattern\":\"" + nested + "\"}"))
        .isInstanceOf(BadJsonException.class)
        .hasMessageContaining("too many nested groups");

    JsonSchemaValidator optional =
        JsonSchemaValidator.compile("{\"pattern\":\"((a?){1000}){50}\"}");
    assertThat(optional.violation(Bytes.utf8("\"a\""))).get().asString().contains("optional parts");
  }

  private static String patternsOfOneMib(int count) {
    return IntStream.range(0, count)
        .mapToObj(i -> "{\"pattern\":\"" + i + "(a{1000}){12}\"}")
        .collect(joining(",", "{\"allOf\":[", "]}"));
  }
}
