// SPDX-License-Identifier: Apache-2.0
package dev.stele.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Checks a file that is generated from the code, or rewrites it under {@code -Dregenerate}. */
public final class GeneratedFile {
  private static final Path ROOT = Path.of("").toAbsolutePath().getParent();
  private static final String MARKER =
      "<!-- Generated from here on: change the code, then run .ci/regenerate -->\n";

  private GeneratedFile() {}

  /** The file must contain exactly {@code expected}. */
  public static void assertCurrent(String name, String expected) throws IOException {
    if (Boolean.getBoolean("regenerate")) {
      Files.writeString(ROOT.resolve(name), expected);
    }
    assertThat(Files.readString(ROOT.resolve(name)).equals(expected))
        .withFailMessage("%s is stale. Run .ci/regenerate", name)
        .isTrue();
  }

  /** The page must continue with {@code generated} after its written introduction. */
  public static void assertPageCurrent(String name, String generated) throws IOException {
    String page = Files.readString(ROOT.resolve(name));
    assertThat(page).contains(MARKER);
    assertCurrent(name, page.substring(0, page.indexOf(MARKER)) + MARKER + generated);
  }
}
