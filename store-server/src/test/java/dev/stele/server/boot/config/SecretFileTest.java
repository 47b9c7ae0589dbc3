// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class SecretFileTest {
  private static final String OLD = "old-".repeat(4);
  private static final String NEW = "new-".repeat(64);

  @TempDir private Path folder;

  private SecretFile with(String text) throws IOException {
    return new SecretFile(Files.writeString(folder.resolve("secrets"), text));
  }

  @Test
  void eachLineIsASecret() throws IOException {
    assertThat(with(OLD).read()).containsExactly(OLD);
    assertThat(with("\uFEFF" + OLD + "\r\n\r\n").read()).containsExactly(OLD);
    assertThat(with(OLD + "\n" + NEW + "\n").read()).containsExactly(OLD, NEW);
    assertThat(with(NEW + "\r\n" + OLD + "\r\n").read()).containsExactly(NEW, OLD);
    List<String> most = Collections.nCopies(SecretFile.SECRETS_MAX, NEW);
    assertThat(with(String.join("\r\n", most)).read()).isEqualTo(most);
  }

  @Test
  void invalidSecretIsReportedByLineAndNotShown() throws IOException {
    for (String wrong : List.of("", OLD.substring(1), NEW + "x", "with a space in it", OLD + "é")) {
      assertThatThrownBy(with(OLD + "\n" + wrong + "\n" + OLD)::read)
          .isInstanceOf(IOException.class)
          .hasMessageContaining("secrets has no secret in line 2: expected 16 to 256")
          .hasMessageNotContaining(OLD);
    }
    assertThatThrownBy(with("")::read).hasMessageContaining("is empty");
    assertThatThrownBy(with((OLD + "\n").repeat(SecretFile.SECRETS_MAX + 1))::read)
        .hasMessageContaining("is too long: 1 to 8 secrets");
    assertThatThrownBy(with("x".repeat(1 << 20))::read).hasMessageContaining("is too long");
    assertThatThrownBy(new SecretFile(folder.resolve("none"))::read)
        .hasMessageContaining("none does not exist");
  }

  @Test
  void partiallyWrittenFileIsNotLoadedYet() throws IOException {
    SecretFile file = with(OLD);
    assertThat(file.readAgain()).isEmpty();
    assertThat(file.readAgain()).contains(List.of(OLD));
    with(NEW.substring(0, 20));
    assertThat(file.readAgain()).isEmpty();
    with(NEW);
    assertThat(file.readAgain()).isEmpty();
    assertThat(file.readAgain()).contains(List.of(NEW));
  }
}
