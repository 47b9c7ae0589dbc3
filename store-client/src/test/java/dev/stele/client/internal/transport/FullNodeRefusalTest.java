// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Metadata;
import io.grpc.Status;
import org.junit.jupiter.api.Test;

/** A full node answers Hello, and then refuses the pipeline before it reads a request. */
final class FullNodeRefusalTest {
  private static final String FULL =
      "this node has no capacity for more connections: raise api.max-connections or the heap";

  private static boolean mayHaveHappened(String description, boolean served) {
    Status status = Status.RESOURCE_EXHAUSTED.withDescription(description);
    return CallFailure.Parser.readEnd(status, new Metadata(), true, true, served, "n0")
        .exception()
        .mayHaveHappened();
  }

  @Test
  void aWriteOnARefusedPipelineHasNotHappened() {
    assertThat(mayHaveHappened(FULL, false)).isFalse();
  }

  @Test
  void otherEndsLeaveTheOutcomeUnknown() {
    assertThat(mayHaveHappened(FULL, true)).isTrue();
    assertThat(mayHaveHappened("no memory", false)).isTrue();
  }
}
