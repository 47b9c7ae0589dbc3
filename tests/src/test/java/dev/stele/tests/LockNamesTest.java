// SPDX-License-Identifier: Apache-2.0
package dev.stele.tests;

import static dev.stele.client.FencedLock.leaseName;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.stele.server.core.kind.LeaseRecord;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** The lease names of locks, checked against the server's own rule. */
final class LockNamesTest {
  @Test
  void namesAreValidAndDistinctAndKeepTheirPrefix() {
    List<String> endings = new ArrayList<>(List.of(""));
    for (int i = 0; endings.get(i).length() < 3; i++) {
      for (char next : "a/_?~\n\u0085é€\ud83d\ude00".toCharArray()) {
        endings.add(endings.get(i) + next);
      }
    }
    Set<String> leases = new HashSet<>();
    for (String start :
        List.of("", "acme/", "acme/" + "x".repeat(407), "acme/" + "x".repeat(471))) {
      for (String ending : endings.subList(start.isEmpty() ? 1 : 0, endings.size())) {
        String name = start + ending;
        String lease = leaseName(name);
        assertThat(isValid(lease) && leases.add(lease)).as(name).isTrue();
        assertThat(lease.equals(name)).as(name).isEqualTo(isValid(name));
        assertThat(lease).startsWith(start.isEmpty() ? "" : "acme/");
        if (!lease.equals(name)) {
          assertThat(leases.add(leaseName(lease))).as(lease).isTrue();
        }
      }
    }
  }

  @Test
  void mappingIsTheSameInEveryRelease() {
    assertThat(leaseName("/locks/a"))
        .isEqualTo("_locks/a~e89166380e642b61ce6a195ac99445eca7b4e3ecf17928ccca7d01b48e762108");
    assertThat(leaseName("a///\n\ud800/")).startsWith("a/_/__/~");
    assertThat(leaseName("x".repeat(481))).startsWith("x".repeat(415) + "~");
    assertThatIllegalArgumentException().isThrownBy(() -> leaseName(""));
  }

  private static boolean isValid(String name) {
    return StandardCharsets.UTF_8.newEncoder().canEncode(name)
        && LeaseRecord.nameViolation(name).isEmpty();
  }
}
