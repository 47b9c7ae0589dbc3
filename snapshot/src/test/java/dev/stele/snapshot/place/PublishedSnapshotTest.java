// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import java.util.Locale;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class PublishedSnapshotTest {
  private static final PublishedSnapshot SNAPSHOT =
      new PublishedSnapshot(7, 1_234, Instant.ofEpochMilli(1_767_225_600_000L));

  /** Some languages have digits of their own, in which nobody would look for it. */
  @ParameterizedTest
  @ValueSource(strings = {"en-US", "ar-EG", "fa-IR", "tr-TR"})
  void nameIsIndependentOfLocale(String language) {
    Locale before = Locale.getDefault();
    Locale.setDefault(Locale.forLanguageTag(language));
    try {
      String name = "stele-000007-0000000000000001234-1767225600000.snapshot";
      assertThat(SNAPSHOT.name()).isEqualTo(name);
      assertThat(PublishedSnapshot.parse(name)).contains(SNAPSHOT);
    } finally {
      Locale.setDefault(before);
    }
  }

  @Test
  void nonSnapshotNamesAreNotListed() {
    assertThat(PublishedSnapshot.parse("stele-7-1234-1767225600000.snapshot")).isEmpty();
  }
}
