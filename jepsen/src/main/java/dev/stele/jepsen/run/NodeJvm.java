// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.run;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * The JVM of a node, as read from its running process.
 *
 * @param summary its version, heap and compiler
 * @param command its command line, up to the main class
 */
public record NodeJvm(String summary, String command) {
  static NodeJvm of(long pid) throws IOException {
    Path process = Path.of("/proc", Long.toString(pid));
    Path release = process.resolve("exe").toRealPath().resolveSibling("../release");
    byte[] line = Files.readAllBytes(process.resolve("cmdline"));
    return of(
        List.of(new String(line, StandardCharsets.UTF_8).split("\0", -1)),
        Files.exists(release) ? Files.readAllLines(release) : List.of());
  }

  static NodeJvm of(List<String> arguments, List<String> release) {
    List<String> command =
        arguments.stream().takeWhile(it -> !it.startsWith("dev.stele.")).toList();
    // The launcher's directives leave only a few loops to C2.
    boolean c1 =
        last(command, "-XX:CompilerDirectivesFile=").isPresent()
            || !last(command, "-XX:TieredStopAtLevel=").orElse("4").equals("4");
    String version = last(release, "JAVA_VERSION=").orElse("unknown").replace("\"", "");
    String heap = last(command, "-Xmx").orElse("unknown");
    return new NodeJvm(
        "Java " + version + ", heap " + heap + (c1 ? ", C1" : ", C2"), String.join(" ", command));
  }

  private static Optional<String> last(List<String> words, String prefix) {
    return words.stream()
        .filter(it -> it.startsWith(prefix))
        .reduce((earlier, later) -> later)
        .map(it -> it.substring(prefix.length()));
  }
}
