// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import dev.stele.client.error.CompareFailedException;
import dev.stele.client.error.FencedException;
import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.OutcomeUnknownException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.WrongEpochException;
import java.io.IOException;
import java.time.Duration;
import java.util.Random;

/** The worst that application code can throw. */
final class Misbehavior {
  static final Duration FOREVER = Duration.ofSeconds(Long.MAX_VALUE);

  private Misbehavior() {}

  /** An exception that cannot be printed. */
  private static final class Unprintable extends RuntimeException {
    private static final long serialVersionUID = 1;

    @Override
    public String getMessage() {
      throw new UnsupportedOperationException("no message");
    }
  }

  /** Always throws, also checked exceptions that it does not declare. */
  static void fail(Random random) {
    Misbehavior.<RuntimeException>sneak(
        switch (random.nextInt(10)) {
          case 0 -> new CompareFailedException("of another store", null, 0);
          case 1 -> new CompareFailedException("of another store", null, Long.MAX_VALUE);
          case 2 -> new WrongEpochException("of another store", null);
          case 3 -> new FencedException("of another lease", null);
          case 4 -> new OutcomeUnknownException("of another store", null);
          case 5 -> new LimitExceededException(Reason.OVER_BUDGET, "never again", null, FOREVER);
          case 6 -> new Unprintable();
          case 7 -> new StackOverflowError("\"\ud800".repeat(2_000));
          default -> new IOException("the machine is away");
        });
  }

  @SuppressWarnings("unchecked")
  private static <T extends Throwable> void sneak(Throwable thrown) throws T {
    throw (T) thrown;
  }
}
