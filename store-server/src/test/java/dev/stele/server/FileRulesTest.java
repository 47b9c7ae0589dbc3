// SPDX-License-Identifier: Apache-2.0
package dev.stele.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/** Only {@code dev.stele.tls.internal} uses the file operations that differ between platforms. */
final class FileRulesTest {
  /** Each call, and the files that may still make it. */
  private static final Map<String, List<String>> CALLS =
      Map.of(
          // This one must not replace its target, and runs only beside etcd's tools.
          "Files.move(", List.of("ForcedCluster"),
          ".renameTo(", List.of(),
          // These sync a channel that they have open for writing.
          ".force(true)", List.of("WholeFile", "RaftLogSegment", "CheckpointReceiver"),
          ".getFD()", List.of(),
          ".fileKey()", List.of(),
          ".asFileAttribute(", List.of(),
          // It overrides the methods of a channel.
          "FileLock", List.of("ScratchFile"),
          // Windows cannot rename or delete a file while such a stream is open. This reads /proc.
          "new FileInputStream(", List.of("Scheduler"),
          "System.load", List.of());

  @Test
  void noOtherCodeGoesAroundThePlatformsRules() throws IOException {
    Set<String> found = new TreeSet<>();
    for (Path source : SourceSizeTest.productionSources()) {
      String path = source.toString().replace('\\', '/');
      if (path.matches(".*/dev/stele/(tls/internal|bench|jepsen|examples)/.*")) {
        continue;
      }
      String name = source.getFileName().toString().replace(".java", "");
      String code = Files.readString(source);
      CALLS.forEach((call, allowed) -> {
        if (code.contains(call) && !allowed.contains(name)) {
          found.add(name + ": " + call);
        }
      });
    }
    assertThat(found).as("use PlatformFiles, PrivateFiles or NativeLoader").isEmpty();
  }
}
