// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.tls.AccessToken;
import dev.stele.tls.TlsContext;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class TokenSourceTest {
  private final AtomicLong nanos = new AtomicLong(7);
  @TempDir private Path folder;
  private Path file;

  @BeforeEach
  void write() throws IOException {
    file = Files.writeString(folder.resolve("ci.token"), "stele_a\n");
  }

  private void passTime() {
    nanos.addAndGet(TlsContext.REFRESH_EVERY.toNanos());
  }

  @Test
  void aNewTokenIsFoundAfterAWhile() throws IOException {
    TokenSource token = TokenSource.in(file, nanos::get);
    int first = token.number();
    Files.writeString(file, "stele_b\n");
    assertThat(token.number()).isEqualTo(first);
    passTime();
    int second = token.number();
    assertThat(second).isNotEqualTo(first);
    passTime();
    assertThat(token.number()).isEqualTo(second);
  }

  @Test
  void aFileWithoutATokenChangesNothing() throws IOException {
    TokenSource token = TokenSource.in(file, nanos::get);
    int first = token.number();
    for (String half : new String[] {"", "two words"}) {
      Files.writeString(file, half);
      passTime();
      assertThat(token.number()).isEqualTo(first);
    }
    Files.delete(file);
    passTime();
    assertThat(token.number()).isEqualTo(first);
  }

  @Test
  void unusableFileIsNamedWithoutLeakingItsContent() throws IOException {
    Files.writeString(file, "secret secret");
    assertThatThrownBy(() -> TokenSource.in(file, nanos::get))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("ci.token must contain a token")
        .hasMessageNotContaining("secret");
    Files.writeString(file, "a".repeat(2 * AccessToken.MAX_CHARS + 1));
    assertThatThrownBy(() -> TokenSource.in(file, nanos::get))
        .hasMessageContaining("ci.token is too large");
    assertThatThrownBy(() -> TokenSource.in(folder.resolve("none"), nanos::get))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("none");
  }
}
