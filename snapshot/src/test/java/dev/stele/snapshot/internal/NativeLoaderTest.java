// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.snapshot.WholeFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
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

  private void failWith(String message) throws IOException {
    NativeLoader.load(
        "a library",
        preferred.toString(),
        directory -> {
          // A directory that fails for its own reason does not hide the cause.
          throw new UnsatisfiedLinkError(directory.startsWith(preferred) ? NOEXEC : message);
        });
  }

  @Test
  void libraryThatCannotRunAnywhereIsNotBlamedOnTheDirectories() {
    assertThatThrownBy(() -> failWith("Error loading shared library libstdc++.so.6"))
        .hasMessageContainingAll("libstdc++.so.6", "apk add libstdc++")
        .hasMessageNotContainingAny("noexec", "STELE_NATIVE_DIR");
  }

  @Test
  @DisabledOnOs(value = OS.WINDOWS, disabledReason = "Windows could not delete the library")
  void volumeOfAWrittenFileIsTheLastResort(@TempDir Path volume) throws IOException {
    WholeFile.write(volume.resolve("backup"), out -> "");
    NativeLoader.load(
        "a library",
        null,
        directory -> {
          Files.writeString(directory.resolve("library.so"), "code");
          if (!directory.startsWith(volume.toRealPath())) {
            throw new UnsatisfiedLinkError(NOEXEC);
          }
        });
    assertThat(volume.toFile().list()).containsExactly("backup");
  }

  @Test
  void copyThatAnEarlierProcessLeftIsDeleted() throws IOException {
    Path old = Files.createDirectory(preferred.resolve(NativeDirectories.PREFIX + 1));
    Files.writeString(old.resolve("library.dll"), "code");
    Files.setLastModifiedTime(old, FileTime.fromMillis(1_000_000_000_000L));
    Path beingLoaded = Files.createDirectory(preferred.resolve(NativeDirectories.PREFIX + 2));
    NativeLoader.load("a library", preferred.toString(), directory -> {});
    assertThat(old).doesNotExist();
    assertThat(beingLoaded).exists();
  }

  @Test
  void namesEachFailureAndTheRemedy() {
    assertThatThrownBy(() ->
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

  @Test
  void pathOutsideTheCodePageIsNamedFirst() {
    assertThat(NativeLoader.noDirectory("a library", List.of("a failure"), preferred))
        .containsSubsequence(preferred.toString(), "code page", "STELE_NATIVE_DIR", "a failure")
        .doesNotContain("noexec", "TMPDIR");
  }
}
