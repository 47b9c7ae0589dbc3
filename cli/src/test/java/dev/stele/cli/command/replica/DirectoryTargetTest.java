// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.replica;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.cli.CliException;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.Kinds;
import dev.stele.client.replica.ReplicaSource;
import dev.stele.client.replica.ReplicaView;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** A folder whose files are those of the facts, whatever came between. */
final class DirectoryTargetTest {
  @TempDir private Path directory;

  /** Facts that are read in their order, and no other way. */
  private record Facts(long revision, List<Fact<byte[]>> all) implements ReplicaView {
    static Facts of(long revision, String... keys) {
      return new Facts(revision, Stream.of(keys).map(key -> fact(key, revision)).toList());
    }

    private static Fact<byte[]> fact(String key, long revision) {
      byte[] body = "{}".getBytes(StandardCharsets.UTF_8);
      FactKey<byte[]> parsed = FactKey.parse(Kinds.raw("settings"), key);
      return new Fact<>(parsed, body, 1, revision, 1, Optional.empty());
    }

    @Override
    public String clusterId() {
      return "c-1";
    }

    @Override
    public long epoch() {
      return 1;
    }

    @Override
    public int size() {
      return all.size();
    }

    @Override
    public ReplicaSource source() {
      return ReplicaSource.WATCH;
    }

    @Override
    public Duration age() {
      return Duration.ZERO;
    }

    @Override
    public <T> Optional<Fact<T>> get(FactKey<T> key) {
      throw new UnsupportedOperationException();
    }

    @Override
    public <T> List<Fact<T>> list(FactKind<T> kind, String namePrefix) {
      throw new UnsupportedOperationException();
    }

    @Override
    public Iterator<Fact<byte[]>> iterator() {
      return all.iterator();
    }
  }

  @Test
  @DisabledOnOs(value = OS.WINDOWS, disabledReason = "needs symbolic links")
  void nextChangeRemovesLeftoversOfAnInterruptedOne() throws IOException {
    DirectoryTarget target = DirectoryTarget.open(directory);
    target.show(Facts.of(1, "settings/a"));
    Path inTheWay = directory.resolve("settings/z");
    Files.createSymbolicLink(inTheWay, directory);
    assertThatThrownBy(() -> target.show(Facts.of(2, "settings/a", "settings/b", "settings/z/x")))
        .isInstanceOf(IOException.class);
    assertThat(directory.resolve("settings/b.json")).exists();

    Files.delete(inTheWay);
    target.show(Facts.of(3, "settings/a"));
    assertThat(directory.resolve("settings")).isDirectoryContaining("glob:**a.json");
    assertThat(directory.resolve("settings/b.json")).doesNotExist();
  }

  @Test
  void keyNamedLikeATemporaryFileBlocksNothing() throws IOException {
    String odd = "settings/a.json.part/b";
    DirectoryTarget target = DirectoryTarget.open(directory);
    target.show(Facts.of(1, odd));
    target.show(Facts.of(2, "settings/a", odd, "settings/part/.part"));
    target.show(Facts.of(3, "settings/a", odd, "settings/part/.part"));
    assertThat(directory.resolve("settings/a.json")).content().contains("\"modRevision\":3");
    assertThat(directory.resolve("settings/a.json.part/b.json")).exists();
  }

  @Test
  void keysThatDifferOnlyInCaseNeverShareAFile() throws IOException {
    DirectoryTarget.open(directory);
    Path upper = directory.resolve("STATUS.JSON");
    if (Files.notExists(upper)) {
      // This makes the directory appear to ignore case.
      Files.createLink(upper, directory.resolve("status.json"));
    }
    DirectoryTarget target = DirectoryTarget.open(directory);
    target.show(Facts.of(1, "settings/Web"));
    assertThatThrownBy(() -> target.show(Facts.of(2, "settings/Web", "settings/web", "settings/z")))
        .hasMessageContainingAll("ignores case", "settings/web");
    assertThat(directory.resolve("settings/Web.json")).content().contains("settings/Web");
    assertThat(directory.resolve("settings/z.json")).exists();
    target.show(Facts.of(3, "settings/web"));
    target.show(Facts.of(4, "settings/WEB"));
    assertThat(directory.resolve("settings/WEB.json")).content().contains("settings/WEB");
  }

  @Test
  void namesThatWindowsReservesGetFilesOfTheirOwn() throws IOException {
    String[] keys = {"settings/a./x", "settings/a/x", "settings/aux/con.d", "settings/nul"};
    DirectoryTarget.open(directory).show(Facts.of(1, keys));
    for (String key : keys) {
      assertThat(directory.resolve(DirectoryTarget.FactFiles.path(key))).content().contains(key);
    }
  }

  @Test
  @DisabledOnOs(value = OS.WINDOWS, disabledReason = "needs symbolic links")
  void aFileThatCannotBeWrittenBlocksNoOther() throws IOException {
    Path elsewhere = Files.createDirectory(directory.resolve("elsewhere"));
    Path folder = directory.resolve("folder");
    DirectoryTarget target = DirectoryTarget.open(folder);
    target.show(Facts.of(1, "settings/z"));
    Files.createSymbolicLink(folder.resolve("settings/b"), elsewhere);
    for (int revision = 2; revision < 4; revision++) {
      Facts facts = Facts.of(revision, "settings/a", "settings/b/x", "settings/c");
      assertThatThrownBy(() -> target.show(facts)).hasMessageContaining("is a symbolic link");
      for (String file : List.of("settings/a.json", "settings/c.json")) {
        assertThat(folder.resolve(file)).content().contains("\"modRevision\":" + revision);
      }
      assertThat(folder.resolve("settings/z.json")).doesNotExist();
    }
    assertThat(elsewhere).isEmptyDirectory();
  }

  /** As earlier releases have left it when they were killed. */
  @Test
  void staleFileIsRemovedWhereADirectoryIsNeeded() throws IOException {
    DirectoryTarget.open(directory).show(Facts.of(1, "settings/a"));
    Files.createFile(directory.resolve("settings/a.json.part"));
    DirectoryTarget.open(directory).show(Facts.of(2, "settings/a.json.part/b"));
    assertThat(directory.resolve("settings/a.json.part/b.json")).exists();
    assertThat(directory.resolve("settings/a.json")).doesNotExist();
  }

  @Test
  void foreignDirectoryWithAStatusFileIsLeftAlone() throws IOException {
    Files.writeString(directory.resolve("status.json"), "{\"build\":\"green\"}");
    assertThatThrownBy(() -> DirectoryTarget.open(directory))
        .isInstanceOf(CliException.class)
        .hasMessageContaining("did not write");
  }
}
