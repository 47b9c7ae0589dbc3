// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.text;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdKeys;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

final class KeyTextTest {
  @Test
  void everyShownKeyIsPrintableAndReadsBack() {
    for (int first = 0; first < 256; first++) {
      for (int second = 0; second < 256; second++) {
        assertReadsBack(Bytes.wrap(new byte[] {(byte) first, (byte) second}));
      }
      assertReadsBack(Bytes.utf8("etcd:\\\\x" + HexFormat.of().toHexDigits((byte) first) + "😀"));
    }
  }

  private static void assertReadsBack(Bytes key) {
    String stored = EtcdKeys.encode(key).toString();
    String shown = KeyText.shown(stored);
    assertThat(shown.chars().noneMatch(Character::isISOControl)).isTrue();
    assertThat(KeyText.stored(shown)).isEqualTo(stored).isEqualTo(KeyText.stored(stored));
  }

  @Test
  void releasedTargetsKeepTheirMeaning() {
    assertThat(RuleText.stored("read /")).isEqualTo("read /");
    assertThat(RuleText.stored("read etcd:a\\x2db")).isEqualTo("read stele-etcd/=a\\x2db");
  }
}
