// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.controller.ShardStatus;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

final class ShardAssignmentTest {
  @Test
  void sharesStayEvenAndOnlyTheShareOfAJoiningOrLeavingProcessMoves() {
    for (int seed = 0; seed < 40; seed++) {
      Random random = new Random(seed);
      int count = 1 + random.nextInt(seed % 2 == 0 ? 5 : 40);
      Set<String> members = new TreeSet<>(Set.of("first"));
      Map<Integer, String> holders =
          new HashMap<>(ShardAssignment.owners(count, members, Map.of()));
      for (int round = 0; round < 20; round++) {
        String changed = "p" + random.nextInt(8);
        if (!members.remove(changed)) {
          members.add(changed);
        }
        Map<Integer, String> owners = ShardAssignment.owners(count, members, holders);

        assertThat(owners).hasSize(count);
        for (String member : members) {
          int least = count / members.size();
          assertThat(Collections.frequency(owners.values(), member)).isBetween(least, least + 1);
        }
        owners.forEach((shard, owner) -> {
          if (!owner.equals(holders.get(shard))) {
            assertThat(changed).isIn(owner, holders.get(shard));
          }
        });
        handOver(random, members, holders, owners);
      }
    }
  }

  /** Releases and acquires in random order. No step may change the assignment. */
  private static void handOver(
      Random random,
      Set<String> members,
      Map<Integer, String> holders,
      Map<Integer, String> owners) {
    List<Integer> moving = new ArrayList<>(owners.keySet());
    moving.removeIf(shard -> owners.get(shard).equals(holders.get(shard)));
    while (!moving.isEmpty()) {
      Integer shard = moving.get(random.nextInt(moving.size()));
      if (holders.remove(shard) == null) {
        holders.put(shard, owners.get(shard));
        moving.remove(shard);
      }
      assertThat(ShardAssignment.owners(owners.size(), members, holders)).isEqualTo(owners);
    }
  }

  @Test
  void withoutMembersNoShardHasAnOwner() {
    assertThat(ShardAssignment.owners(4, Set.of(), Map.of(0, "gone"))).isEmpty();
  }

  /** Processes of different releases share one controller. */
  @Test
  void hashesNeverChange() {
    assertThat(ShardStatus.shardOf("123456789", 251)).isEqualTo((int) (0xCBF43926L % 251));
    assertThat(
            String.join("", ShardAssignment.owners(16, Set.of("a", "b", "c"), Map.of()).values()))
        .isEqualTo("bababbcacbaacccc");
  }
}
