// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.classfile.ClassFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

final class ArchivableJarTest {
  @TempDir private Path directory;

  @Test
  void everyClassOfPicocliPassesTheVerifierThatArchivesRequire() throws Exception {
    try (ZipFile jar = new ZipFile(rewritten("picocli.jar").toFile())) {
      List<? extends ZipEntry> classes =
          jar.stream().filter(entry -> entry.getName().matches("picocli/.*\\.class")).toList();
      assertThat(classes).hasSizeGreaterThan(100);
      for (ZipEntry entry : classes) {
        byte[] bytes = jar.getInputStream(entry).readAllBytes();
        assertThat(ClassFile.of().parse(bytes).majorVersion())
            .isGreaterThanOrEqualTo(ClassFile.JAVA_7_VERSION);
        assertThat(ClassFile.of().verify(bytes)).as(entry.getName()).isEmpty();
      }
    }
  }

  @Test
  void theJarIsReproducibleAndKeepsItsTime() throws Exception {
    Path first = rewritten("first.jar");

    assertThat(rewritten("second.jar")).hasSameBinaryContentAs(first);
    assertThat(Files.getLastModifiedTime(first)).isEqualTo(FileTime.fromMillis(0));
  }

  private Path rewritten(String name) throws Exception {
    Path original =
        Path.of(CommandLine.class.getProtectionDomain().getCodeSource().getLocation().toURI());
    Path copy = Files.copy(original, directory.resolve(name));
    Files.setLastModifiedTime(copy, FileTime.fromMillis(0));
    ArchivableJar.main(new String[] {copy.toString()});
    return copy;
  }
}
