// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class InFlightLimitTest {
  @Test
  void bytesAreTakenUpToTheBoundAndNotBeyond() {
    InFlightLimit budget = new InFlightLimit(10, 100);
    assertThat(budget.tryTake(100)).isTrue();
    assertThat(budget.tryTake(1)).isFalse();
    budget.giveBack(100);
    assertThat(budget.tryTake(101)).isFalse();
    assertThat(budget.tryTake(100)).isTrue();
  }

  @Test
  void theCountIsBoundedToo() {
    InFlightLimit budget = new InFlightLimit(2, 100);
    assertThat(budget.tryTake(0)).isTrue();
    assertThat(budget.tryTake(0)).isTrue();
    assertThat(budget.tryTake(0)).isFalse();
    assertThat(budget.count()).isEqualTo(2);
  }

  @Test
  void whatWasRefusedTakesNothing() {
    InFlightLimit budget = new InFlightLimit(2, 100);
    assertThat(budget.tryTake(101)).isFalse();
    assertThat(budget.count()).isZero();
    assertThat(budget.bytes()).isZero();
  }

  @Test
  void whatMustBeHeldIsHeldBeyondTheBound() {
    InFlightLimit budget = new InFlightLimit(1, 100);
    budget.take(1_000);
    assertThat(budget.tryTake(0)).isFalse();
    budget.giveBack(1_000);
    assertThat(budget.tryTake(0)).isTrue();
  }
}
