// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot;

import static org.assertj.core.api.Assertions.assertThat;

import com.github.luben.zstd.Zstd;
import dev.stele.snapshot.internal.NativeLoader;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Compares raw frames with the Zstandard library, which earlier releases read them with. */
final class RawFramesTest {
  @BeforeAll
  static void loadLibrary() throws IOException {
    NativeLoader.zstd();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 255, 131_071, 131_072, 131_073, 262_144, 5_000_000})
  void bothDecodersReturnTheContent(int length) {
    byte[] content = new byte[length];
    new Random(length).nextBytes(content);
    byte[] frame = RawFrames.write(content);
    assertThat(Zstd.decompress(frame, length)).isEqualTo(content);

    ByteBuffer followed = ByteBuffer.wrap(Arrays.copyOf(frame, frame.length + 7));
    assertThat(RawFrames.read(followed)).isEqualTo(content);
    assertThat(followed.remaining()).isEqualTo(7);
  }

  @Test
  void compressedAndTruncatedFramesAreLeftToTheLibrary() {
    ByteBuffer compressed = ByteBuffer.wrap(Zstd.compress(new byte[200_000]));
    assertThat(RawFrames.read(compressed)).isNull();
    assertThat(compressed.position()).isZero();

    byte[] frame = RawFrames.write(new byte[20]);
    for (int length = 0; length < frame.length; length++) {
      assertThat(RawFrames.read(ByteBuffer.wrap(frame, 0, length))).isNull();
    }
  }
}
