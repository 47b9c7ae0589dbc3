// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.command.replica.DirectoryTarget.FactFiles;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.OS;

/** Each key has a file of its own, within the folder. */
final class FactFilesTest {
  private static final Path FOLDER = Path.of("/folder");

  @Test
  void ordinaryKeysAreNotEscaped() {
    assertThat(FactFiles.path("desired/prod/web")).isEqualTo(Path.of("desired/prod/web.json"));
    assertThat(FactFiles.path("config/a_b-c.v2")).isEqualTo(Path.of("config/a_b-c.v2.json"));
  }

  @Test
  void specialPathCharactersArePercentEncoded() {
    String up = OS.WINDOWS.isCurrentOs() ? "%2E%2E" : "%2E.";
    assertThat(FactFiles.path("desired/../../etc/passwd"))
        .isEqualTo(Path.of("desired", up, up, "etc/passwd.json"));
    assertThat(FactFiles.path("desired/.")).isEqualTo(Path.of("desired/%2E.json"));
    assertThat(FactFiles.path("desired/a:b\\c d\u00fc"))
        .isEqualTo(Path.of("desired/a%3Ab%5Cc%20d%C3%BC.json"));
  }

  @Test
  void aFileIsNeverWhereAnotherKeyNeedsAFolder() {
    assertThat(FactFiles.path("desired/a")).isEqualTo(Path.of("desired/a.json"));
    assertThat(FactFiles.path("desired/a.json/b")).isEqualTo(Path.of("desired/a%2Ejson/b.json"));
  }

  @Test
  void noKeyEscapesTheDirectoryOrSharesAFile() {
    Random random = new Random(1);
    String[] parts = {"..", ".", "", "a", "a.json", "%", "%2E", "~", "-", "\0", "x".repeat(400)};
    Map<Path, String> keys = new HashMap<>();
    Set<Path> folders = new HashSet<>();
    for (int i = 0; i < 20_000; i++) {
      StringBuilder key = new StringBuilder();
      for (int length = 1 + random.nextInt(4); length > 0; length--) {
        key.append(key.isEmpty() ? "" : "/").append(parts[random.nextInt(parts.length)]);
      }
      Path file = FOLDER.resolve(FactFiles.path(key.toString()));
      assertThat(file).startsWithRaw(FOLDER).isEqualTo(file.normalize());
      assertThat(file.getParent()).isNotEqualTo(FOLDER);
      assertThat(keys.put(file, key.toString())).isIn(null, key.toString());
      for (Path up = file.getParent(); !up.equals(FOLDER); up = up.getParent()) {
        folders.add(up);
        assertThat(up.getFileName().toString().length()).isLessThan(250);
      }
    }
    assertThat(folders).doesNotContainAnyElementsOf(keys.keySet());
  }
}
