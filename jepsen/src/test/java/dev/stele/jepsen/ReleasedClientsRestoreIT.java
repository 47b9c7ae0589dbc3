// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.jepsen.cluster.Launcher;
import dev.stele.jepsen.cluster.Launcher.Finished;
import dev.stele.jepsen.cluster.Launcher.Running;
import dev.stele.jepsen.cluster.ProcessCluster;
import dev.stele.jepsen.cluster.ReleaseBuilds;
import dev.stele.snapshot.place.DirectoryPlace;
import dev.stele.snapshot.place.PublishedSnapshot;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * A replica and a publisher of each earlier release keep running while the cluster is restored
 * twice from one of that publisher's files. This release then takes over its place.
 */
@Tag("long")
final class ReleasedClientsRestoreIT {
  private static final int BASE_PORT = 19_400;
  private static final Duration LONG = Duration.ofMinutes(2);
  private static final Pattern RELEASE =
      Pattern.compile("(?m)^\\| [0-9.]+ \\| `(\\p{XDigit}{8})` ");

  @TempDir Path directory;

  private final Launcher current = new Launcher(Path.of("..", "stele").toAbsolutePath());
  private ProcessCluster cluster;
  private Path place;
  private Path mirror;

  static List<String> releases() throws IOException {
    String table = Files.readString(Path.of("../docs/reference/compatibility.md"));
    return RELEASE.matcher(table).results().map(row -> row.group(1)).toList();
  }

  @ParameterizedTest
  @MethodSource("releases")
  void replicaAndPublisherFollowTheRestoredCluster(String commit) throws IOException {
    Launcher old = ReleaseBuilds.of(commit);
    place = directory.resolve("backups");
    mirror = directory.resolve("mirror.json");
    try (ProcessCluster started =
        new ProcessCluster(current, directory.resolve("data"), BASE_PORT).withOneNode()) {
      cluster = started;
      cluster.start();
      List<Running> clients =
          List.of(
              old.start(
                  at("replica", "run", "--selector", "desired/", "--to-file", mirror.toString())),
              old.start(
                  at("snapshot", "publish", place.toString(), "--every", "2s", "--keep", "500")));
      try {
        write(old, "saved");
        Path backup =
            Files.copy(place.resolve(latest().name()), directory.resolve("backup.snapshot"));
        long last = write(old, "lost-0");
        for (int restore = 1; restore <= 2; restore++) {
          cluster.restore(backup);
          long revision = write(old, "lost-" + restore);
          assertThat(revision).isGreaterThan(last);
          assertThat(mirror)
              .content()
              .contains("desired/saved")
              .doesNotContain("lost-" + (restore - 1));
          last = revision;
        }
        assertThat(clients).allMatch(client -> client.process().isAlive());
      } finally {
        clients.forEach(client -> client.process().destroy());
        clients.forEach(client -> client.await(LONG));
      }
      long epoch = latest().epoch();
      List<PublishedSnapshot> earlier =
          new DirectoryPlace(place).list().stream().filter(one -> one.epoch() < epoch).toList();
      assertThat(earlier.stream().map(PublishedSnapshot::epoch).distinct()).hasSize(2);
      done(current, at("snapshot", "publish", place.toString(), "--once", "--keep", "1"));
      assertThat(new DirectoryPlace(place).list())
          .as("the new snapshot, and those of earlier epochs")
          .hasSize(earlier.size() + 1)
          .containsAll(earlier);
      assertThat(done(old, "snapshot", "list", place.toString()).output())
          .contains(latest().name());
    }
  }

  /** Returns the revision, once the replica and the place have it. */
  private long write(Launcher old, String name) {
    String key = "desired/" + name;
    long revision =
        done(old, at("put", key, "--replicas", "1", "-o", "json")).json().get("revision").asLong();
    await("the replica")
        .atMost(LONG)
        .ignoreExceptions()
        .until(() -> Files.readString(mirror).contains(key));
    await("the place").atMost(LONG).ignoreExceptions().until(() -> latest().revision() >= revision);
    return revision;
  }

  private PublishedSnapshot latest() throws IOException {
    return new DirectoryPlace(place).latest().orElseThrow();
  }

  private String[] at(String... command) {
    return Stream.concat(
            Stream.of(command), Stream.of("--timeout", "30s", "--endpoints", cluster.endpoints()))
        .toArray(String[]::new);
  }

  private static Finished done(Launcher launcher, String... command) {
    Finished finished = launcher.run(LONG, command);
    assertThat(finished.exitCode()).as("%s", finished).isZero();
    return finished;
  }
}
