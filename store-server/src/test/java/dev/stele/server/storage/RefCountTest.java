// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import dev.stele.server.storage.StateVersion.RefCount;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

final class RefCountTest {
  private final AtomicInteger released = new AtomicInteger();
  private final RefCount uses = new RefCount(released::incrementAndGet);

  @Test
  void unusedResourceIsReleasedOnClose() {
    assertThat(uses.begin()).isTrue();
    uses.done();
    assertThat(released).hasValue(0);
    uses.end();
    uses.end();
    assertThat(released).hasValue(1);
  }

  @Test
  void lastUserReleasesResource() {
    assertThat(uses.begin()).isTrue();
    assertThat(uses.begin()).isTrue();
    uses.end();
    uses.done();
    assertThat(released).hasValue(0);
    uses.done();
    assertThat(released).hasValue(1);
  }

  @Test
  void acquireFailsAfterClose() {
    assertThat(uses.begin()).isTrue();
    assertThat(uses.ended()).isFalse();
    uses.end();
    assertThat(uses.ended()).isTrue();
    assertThat(uses.begin()).isFalse();
    assertThatIllegalStateException()
        .isThrownBy(() -> uses.beginOrThrow("it"))
        .withMessage("it is closed");
    uses.done();
    assertThat(uses.begin()).isFalse();
    assertThat(released).hasValue(1);
  }
}
