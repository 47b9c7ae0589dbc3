// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class EtcdRulesTest {
  @Test
  void aRuleIsStoredEncodedAndShownAsItWasWritten() {
    Map.of(
            "write etcd:/registry/", "write stele-etcd/=/=registry/",
            "read etcd:compact_rev_key", "read stele-etcd/=compact_rev_key",
            "read etcd:/", "read stele-etcd/=/",
            "read etcd:", "read stele-etcd/",
            "read etcd:a//b c~", "read stele-etcd/=a/=/=b!20c~7e",
            "read desired/etcd:a", "read desired/etcd:a",
            "read cluster", "read cluster")
        .forEach((written, stored) -> {
          assertThat(EtcdRules.encode(written)).isEqualTo(stored);
          assertThat(EtcdRules.decode(stored)).isEqualTo(written);
        });
  }

  @Test
  void aRuleThatCannotBeWrittenThatWayIsShownAsStored() {
    // Not UTF-8, a control character, not canonical, and the one key "a/".
    for (String name : List.of("=~ff", "=!00", "=a/b", "=a/=")) {
      assertThat(EtcdRules.decode("read stele-etcd/" + name)).isEqualTo("read stele-etcd/" + name);
    }
  }

  @Test
  void typosAreFoundBeforeTheyAreEncoded() {
    assertThatThrownBy(() -> EtcdRules.encode("read etcd:/a/*"))
        .hasMessageContaining("no wildcard");
    assertThatThrownBy(() -> EtcdRules.encode("read etcd:/a/, write etcd:/a/"))
        .hasMessageContaining("several rules");
  }
}
