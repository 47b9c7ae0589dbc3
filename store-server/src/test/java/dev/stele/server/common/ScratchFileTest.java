// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

final class ScratchFileTest {
  @Test
  void anyPartReadsBackAsItWasWritten(@TempDir Path directory) throws IOException {
    Random random = new Random(1);
    byte[] all = new byte[20_000];
    random.nextBytes(all);
    try (FileChannel file = ScratchFile.open(directory, "test-")) {
      while (file.position() < all.length) {
        int at = (int) file.position();
        file.write(ByteBuffer.wrap(all, at, Math.min(all.length - at, random.nextInt(700))));
      }
      for (int i = 0; i < 100; i++) {
        int at = random.nextInt(all.length);
        ByteBuffer part = ByteBuffer.allocate(103).position(3);
        int count = file.read(part, at);
        assertThat(Arrays.copyOfRange(part.array(), 3, 3 + count))
            .isEqualTo(Arrays.copyOfRange(all, at, Math.min(all.length, at + 100)));
      }
    }
    assertThat(directory).isEmptyDirectory();
  }

  @Test
  @EnabledOnOs(value = OS.LINUX, disabledReason = "needs /proc")
  void diskGetsNoPlaintext(@TempDir Path directory) throws IOException {
    try (FileChannel file = ScratchFile.open(directory, "test-");
        Stream<Path> open = Files.list(Path.of("/proc/self/fd"))) {
      file.write(StandardCharsets.US_ASCII.encode("secret".repeat(10)));
      Path stored = open.filter(each -> isIn(directory, each)).findAny().orElseThrow();
      assertThat(Files.readString(stored, StandardCharsets.ISO_8859_1))
          .hasSize(60)
          .doesNotContain("secret");
    }
  }

  private static boolean isIn(Path directory, Path descriptor) {
    try {
      return Files.readSymbolicLink(descriptor).startsWith(directory.toRealPath());
    } catch (IOException closed) {
      return false;
    }
  }
}
