// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** {@link SpringBootVersionsIT} starts a real application on Spring Boot 3. */
final class BootVersionCheckTest {
  @ParameterizedTest
  @ValueSource(strings = {"2.7.18", "3.5.16"})
  void anOlderBootIsToldToUpgrade(String version) {
    assertThatIllegalStateException()
        .isThrownBy(() -> BootVersionCheck.check(version))
        .withMessageEndingWith(version + ": upgrade the application to Spring Boot 4");
  }

  @ParameterizedTest
  @ValueSource(strings = {"4.0.0", "4.3.0-M1", "10.0.0"})
  void boot4AndNewerAreAccepted(String version) {
    assertThatCode(() -> BootVersionCheck.check(version)).doesNotThrowAnyException();
  }
}
