// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static dev.stele.server.api.Requests.put;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.memory.Purpose;
import io.grpc.ManagedChannel;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** With the default heap, ordinary load reserves little and is never refused. */
final class OrdinaryLoadTest {
  private static final long HEAP_BYTES = 256 << 20;
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  private final List<ManagedChannel> channels = new ArrayList<>();
  private TestNode node;

  @BeforeEach
  void start() throws IOException {
    node = TestNode.limited("n1", new TestNode.Capacity(4_096, HEAP_BYTES));
  }

  @AfterEach
  void stop() {
    channels.forEach(ManagedChannel::shutdownNow);
    node.close();
    assertThat(node.faults).isEmpty();
  }

  private ManagedChannel connection() {
    ManagedChannel channel = TestNode.channel(node.server().port());
    channels.add(channel);
    return channel;
  }

  private void awaitUsedBytes(long bytes) {
    await()
        .atMost(PATIENCE)
        .pollInterval(Duration.ofMillis(10))
        .untilAsserted(() -> assertThat(node.memory().usedBytes()).isEqualTo(bytes));
  }

  @Test
  void oldIdleStreamCostsWhatANewOneDoes() {
    ExchangeCall stream = ExchangeCall.open(connection());
    await().atMost(PATIENCE).until(() -> node.memory().reservations(Purpose.STREAM) == 1);
    long whenNew = node.memory().usedBytes();

    for (int id = 1; id <= 100; id++) {
      int bytes = id % 2 == 0 ? 1 << 10 : 16 << 10;
      stream.send(ExchangeCall.put(id, put("config/a").setBody(Requests.config(bytes))));
      assertThat(stream.next().answer().hasPut()).isTrue();
    }

    awaitUsedBytes(whenNew);
  }
}
