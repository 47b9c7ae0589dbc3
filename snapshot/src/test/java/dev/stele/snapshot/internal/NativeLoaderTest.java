// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class NativeLoaderTest {
  private static final String NOEXEC = "failed to map segment from shared object";

  @TempDir private Path preferred;

  @Test
  void triesTheNextDirectoryAndLeavesNoCopy() throws IOException {
    List<Path> tried = new ArrayList<>();
    NativeLoader.load(
        "a library",
        preferred.toString(),
        directory -> {
          tried.add(directory);
          Files.writeString(directory.resolve("library.so"), "code");
          if (directory.startsWith(preferred)) {
            throw new UnsatisfiedLinkError(NOEXEC);
          }
        });
    assertThat(tried).hasSize(2).noneMatch(Files::exists);
    assertThat(tried.get(0)).hasParentRaw(preferred);
  }

  @Test
  void namesEachFailureAndTheRemedy() {
    assertThatThrownBy(
            () ->
                NativeLoader.load(
                    "a library",
                    preferred.toString(),
                    directory -> {
                      throw new UnsatisfiedLinkError(NOEXEC);
                    }))
        .isInstanceOf(IOException.class)
        .hasMessageContainingAll(
            "a library", preferred.toString(), NOEXEC, "STELE_NATIVE_DIR", "TMPDIR", "noexec");
  }
}
