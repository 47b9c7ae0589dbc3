// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.cli.CliException;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

final class CallerNamesTest {
  private static final AuthFacts FACTS =
      new AuthFacts(
          List.of(
              new Fact<>(
                  FactKey.of(AuthFacts.KIND, "token/ci"),
                  List.of("sha256 " + "0".repeat(64)),
                  1,
                  1,
                  1,
                  Optional.empty())),
          4);

  private final CallerNames names = new CallerNames(FACTS, "prod");

  @ParameterizedTest
  @CsvSource({
    "alice, spiffe://prod/client/alice",
    "team-*, spiffe://prod/client/team-*",
    "spiffe://other/client/x, spiffe://other/client/x",
    "token:ci, token:ci",
    "anonymous, anonymous",
    "*, *"
  })
  void nameWithoutSchemeExpandsToAClusterClient(String given, String whole) {
    assertThat(names.whole(given)).isEqualTo(whole);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "a b", "a/b", "a*b", "**"})
  void rejectsNamesInvalidInACertificate(String wrong) {
    assertThatThrownBy(() -> names.whole(wrong))
        .isInstanceOf(CliException.class)
        .hasMessageContaining("A-Z, a-z, 0-9");
  }

  @Test
  void rejectsAmbiguousCallerName() {
    assertThatThrownBy(() -> names.whole("ci"))
        .hasMessageContainingAll("token:ci", "spiffe://prod/client/ci");
    assertThatThrownBy(() -> new CallerNames(FACTS, "").whole("alice"))
        .hasMessageContaining("use spiffe://CLUSTER/client/alice");
  }
}
