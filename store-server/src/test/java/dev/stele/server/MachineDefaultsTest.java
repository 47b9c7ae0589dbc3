// SPDX-License-Identifier: Apache-2.0
package dev.stele.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * What any module keeps, names or prints is the same whatever the machine speaks and wherever it
 * stands. The compiler's checks find most of what would break that (DefaultLocale, DefaultCharset,
 * StringCaseLocaleUsage, JavaTimeDefaultTimeZone); this finds what they let pass.
 */
final class MachineDefaultsTest {
  private static final Pattern TAKEN =
      Pattern.compile(
          String.join(
              "|",
              "\\b(Locale|TimeZone)\\.getDefault\\(",
              "\\bZoneId\\.systemDefault\\(",
              "\\bCharset\\.defaultCharset\\(",
              "::(formatted|format|toLowerCase|toUpperCase|getBytes)\\b",
              "\\.printf\\(\\s*+(?!Locale\\.)",
              "\\bSystem\\.(out|err)\\s*\\.format\\(\\s*+(?!Locale\\.)",
              // The compiler checks format strings that are literals at their use.
              "\\bString\\.format\\(\\s*+(?!Locale\\.|\")",
              "[\\w\\]]\\s*\\.formatted\\("));

  /** Each match has one of these. Finding them is many times faster than the pattern. */
  private static final List<String> HINTS =
      List.of("Default(", "defaultCharset", "format", "::to", "::getBytes", "printf");

  @Test
  void noModuleUsesPlatformDefaults() throws IOException {
    List<String> found = new ArrayList<>();
    for (Path source : SourceSizeTest.productionSources()) {
      defaultsIn(Files.readString(source)).forEach(use -> found.add(source + ": " + use));
    }
    // A time that the user types without a zone is local by design.
    assertThat(
            found.removeIf(
                it -> it.endsWith(File.separator + "LocalZone.java: ZoneId.systemDefault(")))
        .isTrue();
    assertThat(found).as("name the locale, the zone or the charset").isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "System.out.printf(\"%d\", n)",
        "System.err.format(\"%d\", n)",
        "map(\"%d\"::formatted)",
        "map(String::toLowerCase)",
        "String.format(pattern, n)",
        "pattern.formatted(n)",
        "Locale.getDefault()",
        "Charset.defaultCharset()",
        "map(String::getBytes)",
        "ZoneId.systemDefault()"
      })
  void detectsEveryUseOfPlatformDefaults(String code) {
    assertThat(defaultsIn(code)).isNotEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "out.printf(\n    Locale.ROOT, \"%d\", n)",
        "String.format(Locale.ROOT, pattern, n)",
        "\"%s\".formatted(name)"
      })
  void ignoresCallsThatNeedNoPlatformDefault(String code) {
    assertThat(defaultsIn(code)).isEmpty();
  }

  private static List<String> defaultsIn(String code) {
    return Stream.of(code.split(";", -1))
        .filter(statement -> HINTS.stream().anyMatch(statement::contains))
        .flatMap(statement -> TAKEN.matcher(statement).results())
        .map(MatchResult::group)
        .toList();
  }
}
