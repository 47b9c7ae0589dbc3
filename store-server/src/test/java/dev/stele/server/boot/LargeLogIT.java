// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import dev.stele.proto.v1.KindPolicy;
import dev.stele.proto.v1.PutRequest;
import dev.stele.server.core.model.Limits;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Nodes with a heap of 128 MiB, whose Raft log is larger than that. */
@Tag("long")
@Timeout(600)
final class LargeLogIT {
  private static final int LOG_BYTES = 140 << 20;
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  /** Large enough to write segments of 32 MiB, as earlier releases did with any heap. */
  private static final Map<String, String> LARGE_HEAP = Map.of("_JAVA_OPTIONS", "-Xmx2g");

  @TempDir private Path directory;

  @Test
  void nodesRestartOnLargeRetainedLogAndCatchUpPeer() throws Exception {
    String[] settings = {
      "raft.segment-size=32MiB",
      "raft.election-timeout-min=2s",
      "raft.election-timeout-max=4s",
      "storage.reserve=0B"
    };
    try (DiskFleet fleet =
        new DiskFleet(directory.resolve("n0"), directory.resolve("n1"), directory.resolve("n2"))) {
      try (TestProcess first = fleet.start(LARGE_HEAP, 0, settings);
          TestProcess second = fleet.start(LARGE_HEAP, 1, settings)) {
        try (TestProcess lagging = fleet.start(2, settings)) {
          first.awaitLine("- ready");
          second.awaitLine("- ready");
          lagging.awaitLine("- ready");
        }
        fillLog(fleet);
      }
      assertThat(segmentSizes()).filteredOn(size -> size > 31 << 20).hasSizeGreaterThan(3);

      List<TestProcess> restarted = List.of(fleet.start(0, settings), fleet.start(1, settings));
      for (TestProcess node : restarted) {
        node.awaitLine("- ready");
      }
      retry(() -> fleet.put(0, 1));
      fleet.start(2, settings).awaitLine("- ready");
      await().atMost(TIMEOUT).ignoreExceptions().until(() -> fleet.has(2, 1));
      assertThat(restarted).allMatch(TestProcess::isAlive);
    }
  }

  @Test
  void aSegmentSizeThatDoesNotFitTheHeapIsReduced() throws Exception {
    try (DiskFleet fleet = new DiskFleet(directory.resolve("n0"))) {
      TestProcess node = fleet.start(0, "raft.segment-size=1GiB", "storage.reserve=0B");
      node.awaitLine("- ready");
      fillLog(fleet);
      assertThat(node.lines()).anyMatch(line -> line.contains("raft.segment-size is 1024 MiB"));
      assertThat(segmentSizes()).isNotEmpty().allMatch(size -> size <= 12 << 20);
    }
  }

  private static void fillLog(DiskFleet fleet) {
    KindPolicy blobs =
        KindPolicy.newBuilder()
            .setBodyType(KindPolicy.BodyType.BYTES)
            .setMaxBodyBytes(Limits.BODY_MAX_BYTES)
            .build();
    retry(() -> fleet.facts(0).put(put("kind/blob", blobs.toByteString())));
    PutRequest blob = put("blob/a", ByteString.copyFrom(new byte[Limits.BODY_MAX_BYTES]));
    for (int i = 0; i < LOG_BYTES / Limits.BODY_MAX_BYTES; i++) {
      retry(() -> fleet.facts(0).put(blob));
    }
  }

  private static PutRequest put(String key, ByteString body) {
    return PutRequest.newBuilder().setKey(ByteString.copyFromUtf8(key)).setBody(body).build();
  }

  /** A busy machine may cause an election. */
  private static void retry(ThrowingRunnable write) {
    await().pollDelay(Duration.ZERO).atMost(TIMEOUT).ignoreExceptions().untilAsserted(write);
  }

  private List<Long> segmentSizes() throws IOException {
    try (Stream<Path> files = Files.walk(directory.resolve("n0/raft"))) {
      return files
          .filter(file -> file.getFileName().toString().startsWith("log_"))
          .map(file -> file.toFile().length())
          .toList();
    }
  }
}
