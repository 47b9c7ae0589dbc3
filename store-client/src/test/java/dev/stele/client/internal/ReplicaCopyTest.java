// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static dev.stele.client.internal.FakeWatches.fact;
import static dev.stele.client.internal.FakeWatches.put;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.Selector;
import dev.stele.client.replica.Replica;
import dev.stele.client.replica.ReplicaBuilder;
import dev.stele.client.replica.Verdict;
import dev.stele.snapshot.SnapshotReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests what a replica leaves on disk for the next process, and when. */
final class ReplicaCopyTest {
  private final FakeCluster cluster = new FakeCluster();
  @TempDir private Path directory;

  @AfterEach
  void close() {
    cluster.close();
  }

  private FakeWatches.Stream a() {
    return cluster.a.watches.last();
  }

  private ReplicaBuilder draft() {
    return cluster.client("a:1").replica(Selector.prefix("desired/")).cache(directory);
  }

  @Test
  void copyIsWrittenAfterADelayRegardlessOfChangeCount() throws IOException {
    try (Replica replica = draft().start()) {
      a().begins().page(10, true, fact(2, "desired/a"));
      assertThat(copied()).isEmpty();
      cluster.time.advance(Duration.ofSeconds(1));
      assertThat(copied()).contains("desired/a");
      for (int i = 0; i < 29; i++) {
        a().events(false, put(11 + i, "desired/b" + i));
        cluster.time.advance(Duration.ofSeconds(1));
      }
      assertThat(copied()).doesNotContain("desired/b0");
      cluster.time.advance(Duration.ofSeconds(1));
      assertThat(copied()).contains("desired/b28");
      assertThat(replica.view().size()).isEqualTo(30);
    }
  }

  @Test
  void interruptedThreadStillWritesTheFinalCopy() throws IOException {
    try (Replica replica = draft().start()) {
      a().begins().page(10, true, fact(2, "desired/a"));
      assertThat(replica.view().size()).isEqualTo(1);
      Thread.currentThread().interrupt();
    }
    assertThat(Thread.interrupted()).isTrue();
    assertThat(copied()).contains("desired/a");
  }

  @Test
  void closedReplicaDoesNotOverwriteItsSuccessorsCopy() throws IOException {
    List<Replica> open = new ArrayList<>();
    ReplicaBuilder draft =
        draft()
            .validator(view -> {
              open.forEach(Replica::close);
              return Verdict.accept();
            });
    Replica replica = draft.start();
    a().begins().page(10, true, fact(2, "desired/a"));
    open.add(replica);
    a().events(false, put(11, "desired/late"));
    assertThat(replica.view().size()).isEqualTo(2);
    cluster.time.advance(Duration.ofMinutes(1));
    assertThat(copied()).contains("desired/a").doesNotContain("desired/late");
  }

  private String copied() throws IOException {
    StringBuilder keys = new StringBuilder();
    List<Path> files;
    try (var all = Files.list(directory)) {
      files = all.toList();
    }
    if (files.isEmpty()) {
      return "";
    }
    try (var reader = SnapshotReader.open(files.get(0))) {
      for (var next = reader.next(); next.isPresent(); next = reader.next()) {
        keys.append(next.get().key()).append(' ');
      }
    }
    return keys.toString();
  }
}
