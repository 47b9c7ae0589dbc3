// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.shapes;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.bench.shapes.Shape.Operation;
import dev.stele.bench.shapes.Shape.Store;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class ChecksTest {
  @Test
  void everyTwoValuesOfDifferentDimensionsMeetInAShape() {
    List<List<?>> dimensions = new ArrayList<>(Shape.DIMENSIONS);
    dimensions.set(0, Operation.crossed());
    dimensions.set(3, Store.crossed());
    List<Shape> shapes = Shape.allPairs();
    assertThat(shapes).hasSize(70);
    for (int i = 0; i < dimensions.size(); i++) {
      for (int j = 0; j < i; j++) {
        for (Object one : dimensions.get(i)) {
          for (Object other : dimensions.get(j)) {
            assertThat(shapes)
                .as(one + " with " + other)
                .anyMatch(shape -> shape.values().containsAll(List.of(one, other)));
          }
        }
      }
    }
  }

  @Test
  void wordsOfOneDimensionAreAlternativesAndThoseOfSeveralAllApply() {
    assertThat(Check.select(List.of())).isEqualTo(Check.all());
    assertThat(Check.select(List.of("limit", "count", "deleted", "cpu")))
        .extracting(check -> check.shape().operation() + " " + check.shape().store())
        .containsExactly("COUNT DELETED", "LIMIT DELETED");
  }

  @Test
  void aCompleteNameSelectsAShapeOutsideTheSet() {
    String name = "get 1024 one-connection history busy-cpu relay tls";
    assertThat(Check.all()).noneMatch(check -> check.shape().name().equals(name));
    assertThat(Check.select(List.of(name.split(" "))))
        .extracting(check -> check.shape().name())
        .containsExactly(name);
  }
}
