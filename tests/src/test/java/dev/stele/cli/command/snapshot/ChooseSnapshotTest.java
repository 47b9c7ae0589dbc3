// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.stele.cli.CliRun;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.snapshot.SnapshotSaver;
import dev.stele.server.testing.LocalCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/** Chooses among the files of a real cluster. */
@Tag("integration")
final class ChooseSnapshotTest {
  @TempDir Path folder;

  @Test
  void theUncommittedRevisionsOfACutOffLeaderOutrankNothing() throws Exception {
    try (LostCluster cluster = LostCluster.start(3)) {
      int old = cluster.nodes.awaitLeader(LocalCluster.START_TIMEOUT);
      logUncommittedWrites(cluster, old);
      cluster.nodes.kill(old);
      cluster.nodes.heal();
      try (StoreClient client = cluster.client()) {
        cluster.nodes.awaitLeader(LocalCluster.START_TIMEOUT);
        put(client, "acknowledged").join();
        SnapshotSaver.of(client).saveTo(folder.resolve("backup"));
        put(client, "later").join();
      }
      int next = cluster.nodes.awaitLeader(LocalCluster.START_TIMEOUT);
      cluster.nodes.kill(next);
      run("recover", cluster.config(old).node().dataDir().toString(), "old");
      run("recover", cluster.config(next).node().dataDir().toString(), "next");
      Path data = cluster.config(next).node().dataDir();
      Files.writeString(data.resolve("DISPUTED"), "the states differ");
      run("recover", data.toString(), "disputed");
    }

    assertThat(number("old", "revision")).isGreaterThan(number("next", "revision"));
    assertThat(number("old", "term")).isPositive().isLessThan(number("next", "term"));
    assertThat(number("old", "committedRevision"))
        .isLessThan(number("backup", "committedRevision"));
    assertThat(run("verify", "old")).contains("committed revision", "Choose a file");
    assertThat(run("verify", "backup")).doesNotContain("committed");
    assertThat(run("choose", "old", "backup", "disputed")).contains("restore backup ");
    assertThat(run("choose", "old", "backup", "next")).contains("restore next ");
  }

  private static void logUncommittedWrites(LostCluster cluster, int leader) {
    try (StoreClient client =
        StoreClient.builder()
            .endpoints(cluster.nodes.endpoints().get(leader))
            .requestTimeout(Duration.ofSeconds(5))
            .build()) {
      put(client, "first").join();
      // Every node, so that the client finds no other leader.
      IntStream.range(0, 3).forEach(cluster.nodes::isolate);
      CompletableFuture<?>[] writes =
          IntStream.range(0, 20)
              .mapToObj(i -> put(client, "lost" + i))
              .toArray(CompletableFuture<?>[]::new);
      assertThat(catchThrowable(CompletableFuture.allOf(writes)::join)).isNotNull();
    }
  }

  private static CompletableFuture<?> put(StoreClient client, String name) {
    return client.facts().put(Keys.desired(name), DesiredState.replicas(1));
  }

  private long number(String file, String name) throws IOException {
    JsonNode verified = new ObjectMapper().readTree(run("verify", file, "--output=json"));
    return verified.required(name).asLong();
  }

  private String run(String command, String... more) {
    CliRun cli = new CliRun();
    cli.in(folder);
    CliRun.Result result =
        cli.run(
            Stream.concat(Stream.of("snapshot", command), Stream.of(more)).toArray(String[]::new));
    assertThat(result.code()).as(result.err()).isZero();
    return result.out();
  }
}
