// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls.internal;

import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.AclFileAttributeView;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** These hold on every platform. Most of them can fail only on Windows. */
final class PlatformFilesTest {
  @TempDir private Path directory;
  private final List<Long> pauses = new ArrayList<>();

  @Test
  void interruptedThreadReplacesAFileAndStaysInterrupted() throws IOException {
    Path file = Files.writeString(directory.resolve("file"), "old");
    Path next = Files.writeString(directory.resolve("next"), "left over");
    Thread.currentThread().interrupt();
    try {
      PlatformFiles.write(next, new byte[] {'n'});
      PlatformFiles.renameBeforeSync(next, file);
      PlatformFiles.sync(directory);
    } finally {
      assertThat(Thread.interrupted()).isTrue();
    }
    assertThat(file).hasContent("n");
  }

  @Test
  void syncOfAMissingDirectoryFails() {
    assertThatThrownBy(() -> PlatformFiles.syncDirectory(directory.resolve("missing")))
        .isInstanceOf(NoSuchFileException.class);
  }

  @Test
  void lockExcludesOthersAndLeavesTheContentReadable() throws IOException {
    Path file = Files.writeString(directory.resolve("lock"), "123");
    try (FileChannel second = FileChannel.open(file)) {
      try (FileChannel first = FileChannel.open(file, WRITE)) {
        assertThat(PlatformFiles.tryLock(file, first, false)).isTrue();
        assertThat(PlatformFiles.tryLock(file, second, true)).isFalse();
        assertThat(file).hasContent("123");
      }
      assertThat(PlatformFiles.tryLock(file, second, true)).isTrue();
    }
  }

  @Test
  void fileIsReplacedOnceItsReaderHasClosedIt() throws IOException {
    Path file = Files.writeString(directory.resolve("file"), "old");
    Path next = Files.writeString(directory.resolve("next"), "new");
    try (InputStream reader = new FileInputStream(file.toFile())) {
      BusyFiles.retry(
          () -> {
            if (pauses.size() == 2) {
              reader.close();
            }
            Files.move(next, file, ATOMIC_MOVE);
          },
          pauses::add);
    }
    assertThat(file).hasContent("new");
    assertThat(pauses).hasSize(PlatformFiles.isWindows(file) ? 2 : 0);
  }

  @Test
  void fileThatStaysBusyFailsAfterFourSecondsWithTheCause() {
    assertThatThrownBy(() -> retry(new AccessDeniedException("backup")))
        .isInstanceOf(AccessDeniedException.class)
        .hasMessageContainingAll("backup", "has it open");
    assertThat(pauses.stream().mapToLong(it -> it).sum()).isEqualTo(4095);
  }

  @Test
  void sharingViolationIsRetriedButAMissingFileIsNot() {
    assertThatThrownBy(() -> retry(new NoSuchFileException("gone")))
        .isInstanceOf(NoSuchFileException.class);
    assertThat(pauses).isEmpty();
    assertThatThrownBy(() -> retry(new FileSystemException("file", null, "Sharing violation")))
        .hasMessageContaining("Sharing violation");
    assertThat(pauses).isNotEmpty();
  }

  private void retry(IOException failure) throws IOException {
    BusyFiles.retry(
        () -> {
          throw failure;
        },
        pauses::add);
  }

  @Test
  void privateFileIsClosedToOtherUsers() throws IOException {
    Path file = directory.resolve("a/b/secret");
    PrivateFiles.createDirectories(file.getParent());
    PrivateFiles.createFile(file);
    assertThat(Files.writeString(file, "key")).hasContent("key");
    if (PlatformFiles.isWindows(file)) {
      assertThat(Files.getFileAttributeView(file, AclFileAttributeView.class).getAcl())
          .isNotEmpty()
          .noneMatch(entry -> entry.principal().getName().matches(".*(Everyone|Users)"));
    } else {
      assertThat(List.of(file, file.getParent()))
          .map(it -> PosixFilePermissions.toString(Files.getPosixFilePermissions(it)))
          .containsExactly("rw-------", "rwx------");
    }
  }

  @ParameterizedTest
  @CsvSource({
    "Linux, UTF-8, /data/Sévigné 中文 %#/aux, ''",
    "Linux, UTF-8, /data/😀, emoji",
    "Linux, ISO-8859-1, /data/é, ISO-8859-1",
    "Windows 11, Cp1252, C:\\中文\\auxiliary, ''",
    "Windows 11, Cp1252, C:\\Aux.d\\data, reserves the name",
    "Windows 11, Cp1252, C:\\data\\com1, reserves the name"
  })
  void pathsThatNativeCodeCannotUse(String system, String encoding, String path, String problem) {
    String found = FileNames.nativeProblem(path, 99, system, encoding).orElse("");
    assertThat(found).contains(problem);
    assertThat(found.isEmpty()).isEqualTo(problem.isEmpty());
  }

  @ParameterizedTest
  @CsvSource({"Windows 11, 160", "Mac OS X, 924", "Linux, 3996"})
  void longestPath(String system, int limit) {
    assertThat(FileNames.nativeProblem("d".repeat(limit), 99, system, "UTF-8")).isEmpty();
    assertThat(FileNames.nativeProblem("d".repeat(limit + 1), 99, system, "UTF-8"))
        .hasValueSatisfying(it -> assertThat(it).endsWith("the limit is " + limit));
  }
}
