// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

final class DamageTest {
  /** The texts are those of releases 0.1.0 to 1.0.0. Never change them. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "at index 5 of the log this node's state differs: 01 at n0, n1; 02 at n2 | CORRUPT",
        "at log index 5, this node's state differs: 01 at n0, n1; 02 at n2 | CORRUPT",
        "the file 9.sst of facts is damaged: block checksum mismatch | CORRUPT",
        "file 9.sst of column family facts is damaged: block checksum mismatch | CORRUPT",
        "the rows in /d add up to 01, and what was written to 02 at revision 3 | CORRUPT",
        "the content hash of /d is 01, but should be 02 at revision 3 | CORRUPT",
        "the index of etcd keys in /d does not match the facts | CORRUPT",
        "the index of keys in /d does not match the facts | CORRUPT",
        "damaged row 6b in facts of /d: x | CORRUPT",
        "damaged metadata row in /d: x | CORRUPT",
        "cannot read /d: block checksum mismatch (Corruption, None) | CORRUPT",
        "x: dev.stele.server.port.StoreFault: y | CORRUPT",
        "entry 7 is damaged in log_0-9 (x) | CORRUPT",
        "node n0 cannot start: the Raft log is damaged in log_0-9 at offset 8: x | CORRUPT",
        "node n0 cannot start: the Raft log in /d is incomplete: x | CORRUPT",
        "node n0 cannot start: its files are damaged, or the directory was copied | CORRUPT",
        "an operator ran `stele cluster rejoin` | CORRUPT",
        "this data is obsolete: the node has rejoined with another data directory since | OBSOLETE",
        "this node has formed a new cluster, but an older one lists it as a member | SECOND_CLUSTER",
        "n1 leads another cluster that lists this node as a member. Either this node has formed a new cluster by itself | SECOND_CLUSTER",
        "this node has committed entry 9 in term 2, but leader n1 has entry 9 in term 3 | AHEAD",
        "an operator ran `stele cluster rejoin`. Alarms: {CORRUPT=this node has committed entry 9 | AHEAD"
      })
  void releasedTextsKeepTheirKind(String text, Damage.Kind kind) {
    assertThat(Damage.read(text + "\n")).isEqualTo(new Damage(kind, text));
  }

  @ParameterizedTest
  @CsvSource({
    "CORRUPT, corrupt",
    "OBSOLETE, obsolete",
    "SECOND_CLUSTER, second-cluster",
    "AHEAD, ahead",
    "UNKNOWN, unknown"
  })
  void theCodeDecidesWhateverTheTextSays(Damage.Kind kind, String code) {
    Damage damage = new Damage(kind, "this data is obsolete");

    assertThat(damage.saved()).isEqualTo("this data is obsolete\ncode: " + code + "\n");
    assertThat(Damage.read(damage.saved())).isEqualTo(damage);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "\0\0", "this node has comm", "a file is damaged\ncode: newer\n"})
  void anythingUnknownMayBeTheOnlyCopy(String saved) {
    assertThat(Damage.read(saved).kind().mayBeOnlyCopy()).isTrue();
  }

  @Test
  void aRollbackKeepsTheKind() {
    assertThat(
            List.of(
                Damage.OBSOLETE,
                Damage.secondCluster("n1"),
                Damage.claimed("n1"),
                Damage.ahead("7", "8")))
        .allMatch(damage -> ReleasedPhrases.kind(damage.saved()) == damage.kind());
  }
}
