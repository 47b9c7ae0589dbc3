// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class SteleServersTest {
  @TempDir private Path folder;

  @Test
  void reportsAMissingLauncherAndDoesNotStart() throws IOException {
    Servers stele = SteleServers.find(Map.of(), null);
    assertThat(stele.missing().orElseThrow()).contains("STELE_LAUNCHER");
    assertThatThrownBy(() -> stele.start(folder, 1, 3, Security.NONE))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("STELE_LAUNCHER");
  }

  @Test
  void reportedFlagsAreJvmFlagsWithoutPaths() {
    assertThat(
            SteleServers.flags(
                List.of("-Xmx512m", "-XX:SharedArchiveFile=/a/b/c.jsa", "-cp", "/l/*", "Main")))
        .containsExactly("-Xmx512m", "-XX:SharedArchiveFile=c.jsa");
    assertThat(SteleServers.flags(List.of())).isEmpty();
  }

  @Test
  void everyDifferenceFromTheArchiveIsReported() throws IOException {
    Installation installation =
        new Installation(folder, folder.resolve("bench/target/installation"));
    Path linked = java("bench/target/installation/runtime", "25.0.1");
    assertThat(installation.inspect(linked, "/a/server-25.0.1.jsa", Map.of()).differences())
        .isEmpty();
    var other =
        installation.inspect(
            java("jdk", "17.0.15"), "/a/classes.jsa", Map.of("STELE_SERVER_HEAP", "1g"));
    assertThat(String.join("; ", other.differences()))
        .contains(
            "Java 17.0.15 instead of 25",
            "linked runtime",
            "without their class archive",
            "STELE_SERVER_HEAP is '1g'");
  }

  private Path java(String directory, String version) throws IOException {
    Path home = Files.createDirectories(folder.resolve(directory));
    Files.writeString(home.resolve("release"), "JAVA_VERSION=\"" + version + "\"\n");
    return home.resolve("bin/java");
  }
}
