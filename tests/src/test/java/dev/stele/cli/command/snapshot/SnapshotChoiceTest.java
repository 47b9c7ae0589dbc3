// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.snapshot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.CliRun;
import dev.stele.server.restore.SnapshotRestore;
import dev.stele.snapshot.SnapshotFact;
import dev.stele.snapshot.SnapshotHeader;
import dev.stele.snapshot.SnapshotHeader.Recovery;
import dev.stele.snapshot.SnapshotWriter;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class SnapshotChoiceTest {
  @TempDir Path folder;

  /** A file is its writes, of which a capital letter deletes its key, and then its header. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "abc | ab | restore one",
        "a | abc truncated=yes | restore one",
        "a | abc kind=k | restore one",
        "a | abc etcd=yes | restore one",
        "a kind=k | a kind=k | cannot choose: no file",
        "a | abc cluster=other | cannot choose: the files are of different clusters",
        "abc | a term=1 alarm=ahead | cannot choose: the files may be of two histories",
        "abc | a term=1 alarm=newer | cannot choose: the files may be of two histories",
        "a | abc term=1 alarm=corrupt | restore one",
        "a term=1 alarm=disputed | b term=1 alarm=disputed | cannot choose: each",
        "a epoch=2 | abc epoch=1 | restore one",
        "abc term=1 committed=2 | ab term=2 | restore one",
        "ab | ax term=1 | restore one",
        "ab term=2 | axyz term=1 | restore one",
        "abc term=2 | ab term=2 | restore one",
        "abc term=1 | ab | restore one",
        "abb term=1 | ab | restore one",
        "abb term=1 | ab | That is no proof",
        "abc term=1 | ab | one has its last write",
        "abA term=1 | ab | restore one",
        "ab | axy term=1 | restore one",
        "ab | axb term=1 | restore one",
        "abA | abbb term=1 | restore one",
        "ab | aaab term=1 | restore one",
        "abb | abxXb term=1 | restore one",
        "ab | axXb term=1 | cannot choose: two lacks k/b",
        "abB term=1 | ab | cannot choose: one lacks k/b",
        "abc term=0 | ab | cannot choose: a recovered file has no term"
      })
  void theChoiceDoesNotDependOnTheOrder(String one, String two, String verdict) throws IOException {
    write("one", one);
    write("two", two);
    for (List<String> order : List.of(List.of("one", "two"), List.of("two", "one"))) {
      CliRun cli = new CliRun();
      cli.in(folder);
      CliRun.Result result = cli.run("snapshot", "choose", order.get(0), order.get(1));
      assertThat(result.out()).as(result.err()).contains(verdict);
      assertThat(result.code()).isEqualTo(verdict.startsWith("cannot") ? 1 : 0);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "abc term=1, ab, 0",
    "abc, ab term=1 alarm=corrupt, 0",
    "abb term=1, ab, 5",
    "a, abc term=1 alarm=corrupt, 5",
    "abB term=1, ab, 1"
  })
  void strictAcceptsOnlyAProvenChoice(String one, String two, int code) throws IOException {
    write("one", one);
    write("two", two);
    CliRun cli = new CliRun();
    cli.in(folder);
    assertThat(cli.run("snapshot", "choose", "one", "two", "-o", "json").out())
        .contains("\"proven\":" + (code == 0));
    assertThat(cli.run("snapshot", "choose", "one", "two", "--strict").code()).isEqualTo(code);
  }

  @Test
  void aLogThatTheBackupCoversStillOutranksACutOffLeader() throws IOException {
    write("old", "aaaa term=1");
    write("next", "aa term=2");
    write("backup", "aa");
    CliRun cli = new CliRun();
    cli.in(folder);
    assertThat(cli.run("snapshot", "choose", "old", "next", "backup").out())
        .contains("restore backup");
  }

  private void write(String name, String description) throws IOException {
    String[] words = description.split("[ =]", -1);
    Map<String, String> given = new HashMap<>();
    for (int i = 1; i < words.length; i += 2) {
      given.put(words[i], words[i + 1]);
    }
    SnapshotHeader header =
        new SnapshotHeader(
            given.getOrDefault("cluster", "c"),
            Long.parseLong(given.getOrDefault("epoch", "0")),
            words[0].length(),
            0,
            7,
            Instant.EPOCH,
            Optional.ofNullable(given.get("kind")).stream().toList(),
            given.containsKey("etcd") ? SnapshotRestore.ETCD_PRODUCER : "test",
            1,
            false,
            Optional.ofNullable(given.get("term"))
                .map(term ->
                    new Recovery(
                        Long.parseLong(term),
                        Long.parseLong(given.getOrDefault("committed", "0")),
                        given.getOrDefault("alarm", "none"))));
    try (OutputStream out = Files.newOutputStream(folder.resolve(name));
        SnapshotWriter writer = new SnapshotWriter(out, header)) {
      for (SnapshotFact fact : facts(words[0]).values()) {
        writer.write(fact);
      }
      if (!given.containsKey("truncated")) {
        writer.finish();
      }
    }
  }

  private static Map<String, SnapshotFact> facts(String writes) {
    Map<String, SnapshotFact> facts = new TreeMap<>();
    for (int revision = 1; revision <= writes.length(); revision++) {
      char write = writes.charAt(revision - 1);
      String key = "k/" + Character.toLowerCase(write);
      SnapshotFact old = facts.remove(key);
      if (Character.isLowerCase(write)) {
        facts.put(
            key,
            new SnapshotFact(
                key,
                new byte[0],
                old == null ? revision : old.createRevision(),
                revision,
                old == null ? 1 : old.version() + 1,
                Optional.empty()));
      }
    }
    return facts;
  }
}
