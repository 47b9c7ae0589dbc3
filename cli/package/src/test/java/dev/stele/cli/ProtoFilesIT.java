// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The guide's {@code protoc} command, on the files that the archives get. */
final class ProtoFilesIT {
  private static final Path ROOT = Path.of("../..");

  @TempDir private Path archive;

  private Process bash(String command) throws Exception {
    return new ProcessBuilder("bash", "-c", command)
        .directory(archive.toFile())
        .redirectErrorStream(true)
        .start();
  }

  @Test
  void theDocumentedCommandCompilesThePublicProtocol() throws Exception {
    assumeTrue(bash("command -v protoc").waitFor() == 0, "needs protoc");
    PackageFiles.copyProtocol(ROOT.resolve("cli/target/stele/lib"), archive.resolve("proto"));
    String command =
        Files.readAllLines(ROOT.resolve("docs/guides/other-languages.md")).stream()
            .filter(line -> line.startsWith("protoc "))
            .findFirst()
            .orElseThrow();
    Process protoc = bash(command);
    String output = new String(protoc.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(protoc.waitFor()).as(output).isZero();
    assertThat(archive.resolve("stele/v1").toFile().list())
        .contains("facts_pb2.py", "kinds_pb2.py", "pipeline_pb2.py")
        .hasSameSizeAs(ROOT.resolve("proto/src/main/proto/stele/v1").toFile().list());
  }
}
