// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.integrity;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.integrity.StateComparer.Finding;
import dev.stele.server.integrity.StateComparer.Finding.Kind;
import dev.stele.server.port.PeerQueries.HashUnknown;
import dev.stele.server.port.PeerQueries.StateHash;
import dev.stele.server.port.PeerStateHashes.NodeStateHash;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** What hashes say about which node is wrong. */
final class FindingTest {
  private static final List<Set<String>> THREE = List.of(Set.of("a", "b", "c"));
  private static final int ROUNDS = 20_000;

  private static Kind evaluate(String self, List<Set<String>> electorates, String... said) {
    return Finding.of(self, nodeHashes(said), electorates).kind();
  }

  /**
   * Each is written {@code node=hash}. The hash {@code ?} is unknown, and {@code !} marks a node
   * with the alarm CORRUPT.
   */
  private static List<NodeStateHash> nodeHashes(String... said) {
    List<NodeStateHash> nodeHashes = new ArrayList<>();
    for (String one : said) {
      String hash = one.substring(2).replace("!", "");
      nodeHashes.add(
          new NodeStateHash(
              one.substring(0, 1),
              hash.equals("?") ? new HashUnknown("silent") : new StateHash(1, Long.parseLong(hash)),
              one.endsWith("!")));
    }
    return nodeHashes;
  }

  @Test
  void majorityHashIdentifiesCorruptNode() {
    assertThat(evaluate("a", THREE, "a=1", "b=1", "c=2")).isEqualTo(Kind.AGREES);
    assertThat(evaluate("c", THREE, "a=1", "b=1", "c=2")).isEqualTo(Kind.DIFFERS);
    assertThat(evaluate("a", THREE, "a=1", "b=1", "c=?")).isEqualTo(Kind.AGREES);
  }

  @Test
  void unresponsiveNodeProvesNothing() {
    assertThat(evaluate("a", THREE, "a=1", "b=?", "c=?")).isEqualTo(Kind.UNPROVEN);
    assertThat(evaluate("a", THREE)).isEqualTo(Kind.UNPROVEN);
    assertThat(evaluate("a", THREE, "a=?", "b=1", "c=1")).isEqualTo(Kind.UNPROVEN);
  }

  @Test
  void majorityOfRespondersIsNotAQuorum() {
    List<Set<String>> five = List.of(Set.of("a", "b", "c", "d", "e"));
    assertThat(evaluate("c", five, "a=1", "b=1", "c=2", "d=?", "e=?")).isEqualTo(Kind.DISPUTED);
    assertThat(evaluate("a", five, "a=1", "b=1", "c=2", "d=?", "e=?")).isEqualTo(Kind.DISPUTED);
    assertThat(evaluate("a", THREE, "a=1", "b=2", "c=3")).isEqualTo(Kind.DISPUTED);
    assertThat(evaluate("a", List.of(Set.of("a", "b")), "a=1", "b=2")).isEqualTo(Kind.DISPUTED);
  }

  @Test
  void corruptNodeHasNoVoteButCountsTowardQuorumSize() {
    assertThat(evaluate("a", THREE, "a=1", "b=2!", "c=?")).isEqualTo(Kind.UNPROVEN);
    assertThat(evaluate("a", THREE, "a=1", "b=2!", "c=1")).isEqualTo(Kind.AGREES);
    assertThat(evaluate("a", THREE, "a=1", "b=2!", "c=2")).isEqualTo(Kind.DISPUTED);
  }

  @Test
  void learnerIsCheckedButHasNoVote() {
    assertThat(evaluate("l", THREE, "a=1", "b=1", "c=?", "l=2")).isEqualTo(Kind.DIFFERS);
    assertThat(evaluate("l", THREE, "a=1", "b=1", "c=1", "l=1")).isEqualTo(Kind.AGREES);
    assertThat(evaluate("l", THREE, "a=1", "b=?", "c=?", "l=2")).isEqualTo(Kind.UNPROVEN);
    assertThat(evaluate("a", THREE, "a=1", "b=?", "c=?", "l=2")).isEqualTo(Kind.UNPROVEN);
  }

  @Test
  void duringAChangeOfTheConfigurationBothMajoritiesAreNeeded() {
    List<Set<String>> joint = List.of(Set.of("a", "b", "c", "d"), Set.of("a", "b", "c"));
    assertThat(evaluate("a", joint, "a=1", "b=1", "c=?", "d=?")).isEqualTo(Kind.UNPROVEN);
    assertThat(evaluate("a", joint, "a=1", "b=1", "c=?", "d=1")).isEqualTo(Kind.AGREES);
    assertThat(evaluate("d", joint, "a=1", "b=1", "c=1", "d=2")).isEqualTo(Kind.DIFFERS);
  }

  @Test
  void reasonListsNodesGroupedByHash() {
    assertThat(Finding.of("c", nodeHashes("a=1", "b=1", "c=2"), THREE).why())
        .contains("0000000000000001 at a, b; 0000000000000002 at c");
  }

  /**
   * For all combinations: no node is found wrong if a majority has its hash, or if only this node
   * answered. Two different hashes are never both right. If all hashes are equal, no node is
   * suspected.
   */
  @Test
  void findingsOfAllNodesAreConsistent() {
    Random random = new Random(34);
    for (int round = 0; round < ROUNDS; round++) {
      int size = 1 + random.nextInt(9);
      int hashes = 1 + random.nextInt(3);
      Map<String, Integer> states = new TreeMap<>();
      String[] said =
          IntStream.range(0, size)
              .mapToObj(node -> {
                String name = String.valueOf((char) ('a' + node));
                int hash = random.nextInt(hashes);
                if (random.nextInt(4) == 0) {
                  return name + "=?";
                }
                states.put(name, hash);
                return name + "=" + hash;
              })
              .toArray(String[]::new);
      List<Set<String>> voters =
          List.of(
              IntStream.range(0, size)
                  .mapToObj(node -> String.valueOf((char) ('a' + node)))
                  .collect(Collectors.toSet()));
      assertTogether(String.join(" ", said), said, voters, states);
    }
  }

  private static void assertTogether(
      String what, String[] said, List<Set<String>> voters, Map<String, Integer> states) {
    int size = said.length;
    long distinct = states.values().stream().distinct().count();
    for (Map.Entry<String, Integer> node : states.entrySet()) {
      long same = states.values().stream().filter(node.getValue()::equals).count();
      boolean other =
          states.values().stream()
              .filter(hash -> !hash.equals(node.getValue()))
              .collect(Collectors.groupingBy(hash -> hash, Collectors.counting()))
              .values()
              .stream()
              .anyMatch(count -> 2 * count > size);
      Kind expected = distinct > 1 ? Kind.DISPUTED : Kind.UNPROVEN;
      if (2 * same > size) {
        expected = Kind.AGREES;
      } else if (other) {
        expected = Kind.DIFFERS;
      }
      assertThat(evaluate(node.getKey(), voters, said))
          .as("%s of %s", node.getKey(), what)
          .isEqualTo(expected);
    }
  }
}
