// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class LinuxLibrariesTest {
  /** The offset of {@code e_machine} in an ELF header. */
  private static final int MACHINE = 18;

  @ParameterizedTest
  @CsvSource({"amd64, 62", "aarch64, 183"})
  void keepsOnlyTheNativeCodeOfOneArchitecture(String architecture, int machine)
      throws IOException {
    Pattern foreign = LinuxLibraries.foreignTo("Linux", architecture);
    List<String> kept = new ArrayList<>();
    for (String jar : System.getProperty("java.class.path").split(File.pathSeparator, -1)) {
      if (!jar.endsWith(".jar")) {
        continue;
      }
      try (ZipFile zip = new ZipFile(jar)) {
        for (ZipEntry entry : zip.stream().toList()) {
          String name = entry.getName();
          if (name.endsWith(".so") && !foreign.matcher(name).matches()) {
            try (InputStream in = zip.getInputStream(entry)) {
              in.skipNBytes(MACHINE);
              assertThat(in.read()).as(name).isEqualTo(machine);
            }
            kept.add(name.replaceAll(".*(rocksdb|zstd|epoll|tcnative).*", "$1"));
          }
        }
      }
    }
    // The second epoll, and tcnative, belong to the copy of Netty inside Ratis.
    assertThat(kept).containsExactlyInAnyOrder("rocksdb", "zstd", "epoll", "epoll", "tcnative");
  }

  @ParameterizedTest
  @CsvSource({"Mac OS X, aarch64", "Linux, riscv64"})
  void refusesOtherPlatforms(String os, String architecture) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> LinuxLibraries.foreignTo(os, architecture))
        .withMessageContaining(os + " on " + architecture);
  }
}
