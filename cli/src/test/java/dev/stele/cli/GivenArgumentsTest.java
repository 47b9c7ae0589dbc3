// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.charset.Charset;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** What a JVM makes of arguments in each locale, and what was given. */
final class GivenArgumentsTest {
  @Test
  void argumentsAreUtf8InAnyLocale() {
    for (Charset locale : List.of(US_ASCII, ISO_8859_1, UTF_8)) {
      assertThat(given(locale, "put", "js/é", "--json", "", "\"€ \uFFFD\""))
          .containsExactly("put", "js/é", "--json", "", "\"€ \uFFFD\"");
    }
  }

  @Test
  void rejectsInvalidUtf8() {
    byte[] line = "java\0get\0js/latin\u00e9\0".getBytes(ISO_8859_1);
    for (Charset locale : List.of(US_ASCII, ISO_8859_1, UTF_8)) {
      String[] decoded = {"get", new String("js/latin\u00e9".getBytes(ISO_8859_1), locale)};
      assertThatThrownBy(() -> GivenArguments.of(decoded, line, locale))
          .isInstanceOf(CliException.class)
          .hasMessage("argument 2 is not UTF-8: 'js/latin\uFFFD'");
    }
  }

  @Test
  void rejectsReplacementCharactersWithoutRawArguments() {
    String[] replaced = {"get", "js/\uFFFD\uFFFD"};
    assertThatThrownBy(() -> GivenArguments.of(replaced, new byte[0], US_ASCII))
        .isInstanceOf(CliException.class);
    String[] whole = {"get", "js/é"};
    assertThat(GivenArguments.of(whole, new byte[0], UTF_8)).isEqualTo(whole);
  }

  private static String[] given(Charset locale, String... arguments) {
    byte[] line = ("java\0-cp\0lib/*\0" + String.join("\0", arguments) + "\0").getBytes(UTF_8);
    String[] decoded =
        Stream.of(arguments)
            .map(argument -> new String(argument.getBytes(UTF_8), locale))
            .toArray(String[]::new);
    return GivenArguments.of(decoded, line, locale);
  }
}
