// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.check;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.history.Operation;
import java.util.List;
import org.junit.jupiter.api.Test;

final class SharedLockCheckerTest {
  private static final int READER = Integer.MAX_VALUE;
  private static final int WRITER = 1;

  @Test
  void aWriterExcludesEveryOtherSectionOfItsLock() {
    assertThat(isValid(section(0, 5, READER, 2), section(1, 4, READER, 1))).isTrue();
    assertThat(isValid(section(0, 5, READER, 1), section(5, 6, WRITER, 2))).isTrue();
    assertThat(isValid(section(0, 5, READER, 1), section(4, 6, WRITER, 2))).isFalse();
    assertThat(isValid(section(0, 5, WRITER, 1), section(4, 6, READER, 2))).isFalse();
    Operation elsewhere = Operation.ok(0, 4, 6, 0, new Action.Share("other", WRITER, 2));
    assertThat(isValid(section(0, 5, WRITER, 3), elsewhere)).isTrue();
  }

  @Test
  void aSemaphoreAdmitsItsPermitsAndNoMore() {
    assertThat(isValid(section(0, 9, 2, 3), section(1, 4, 2, 2), section(4, 8, 2, 1))).isTrue();
    assertThat(isValid(section(0, 9, 2, 1), section(1, 5, 2, 2), section(4, 8, 2, 3))).isFalse();
  }

  @Test
  void aWritersTokenSeparatesEarlierFromLaterSections() {
    assertThat(isValid(section(0, 1, WRITER, 5), section(2, 3, READER, 5))).isTrue();
    assertThat(isValid(section(0, 1, WRITER, 5), section(2, 3, READER, 4))).isFalse();
    assertThat(isValid(section(0, 1, READER, 5), section(2, 3, WRITER, 5))).isFalse();
  }

  private static Operation section(long from, long to, int limit, long token) {
    return Operation.ok(0, from, to, 0, new Action.Share("a", limit, token));
  }

  private static boolean isValid(Operation... sections) {
    return new SharedLockChecker().check(List.of(sections), Checker.Limits.defaults())
        instanceof Verdict.Valid;
  }
}
