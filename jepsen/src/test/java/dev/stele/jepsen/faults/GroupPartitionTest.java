// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.faults;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.jepsen.faults.NetworkFaults.GroupPartition.Shape;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Which nodes can communicate during a partition. */
final class GroupPartitionTest {
  @ParameterizedTest
  @ValueSource(ints = {3, 4, 5, 7, 9})
  void oneOfTwoGroupsHasNoMajority(int size) {
    int first =
        (int) IntStream.range(0, size).filter(to -> hears(Shape.HALVES, 0, to, size)).count();
    assertThat(first).isPositive().isLessThanOrEqualTo(size / 2);
    for (int node = 0; node < size; node++) {
      assertThat(hears(Shape.HALVES, 0, node, size)).isEqualTo(node < first);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {3, 5, 7, 9})
  void oneNodeReachesBothSidesOfABridge(int size) {
    assertThat(
            IntStream.range(0, size)
                .filter(node ->
                    IntStream.range(0, size).allMatch(to -> hears(Shape.BRIDGE, node, to, size))))
        .hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(ints = {3, 5, 9})
  void eachNodeInARingReceivesFromOneOther(int size) {
    for (int node = 0; node < size; node++) {
      int to = node;
      assertThat(
              IntStream.range(0, size)
                  .filter(from -> from != to && hears(Shape.RING, from, to, size)))
          .hasSize(1);
    }
  }

  private static boolean hears(Shape shape, int from, int to, int size) {
    return !shape.cuts(from, to, size);
  }
}
