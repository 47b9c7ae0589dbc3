// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Test;

final class CompressionTest {
  @Test
  void compressedFileIsNamedAsSuch() throws IOException {
    ByteArrayOutputStream packed = new ByteArrayOutputStream();
    try (GZIPOutputStream out = new GZIPOutputStream(packed)) {
      out.write(SnapshotWriter.MAGIC);
    }
    assertThatThrownBy(() -> new SnapshotReader(new ByteArrayInputStream(packed.toByteArray())))
        .isInstanceOfSatisfying(
            SnapshotException.class,
            e -> assertThat(e.problem()).isEqualTo(SnapshotException.Problem.COMPRESSED))
        .hasMessageContaining("gzip -dc");
  }
}
