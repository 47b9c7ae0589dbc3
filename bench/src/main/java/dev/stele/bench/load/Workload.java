// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.util.Collections;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/**
 * Clients that each keep one operation in flight.
 *
 * @param rate operations per second of all clients together; 0: as fast as they complete
 * @param classify names the failures
 * @param finished whether there is nothing left to do
 */
public record Workload(
    List<? extends LoopOperation> clients,
    int rate,
    Function<Throwable, Failure> classify,
    BooleanSupplier finished) {

  /** Enough that a steady rate continues through a stall, and fewer than a client allows. */
  private static final int STEADY_CLIENTS = 4_096;

  /** Clients that run as fast as their operations complete. */
  public static Workload of(List<? extends LoopOperation> clients) {
    return new Workload(clients, 0, Failure::of, () -> false);
  }

  /** A thread-safe operation at a steady rate, whether or not earlier ones have completed. */
  public static Workload steady(int rate, LoopOperation operation) {
    return of(Collections.nCopies(STEADY_CLIENTS, operation)).at(rate);
  }

  Workload at(int perSecond) {
    return new Workload(clients, perSecond, classify, finished);
  }

  Workload classifiedBy(Driver driver) {
    return new Workload(clients, rate, driver::classify, finished);
  }

  public Workload until(BooleanSupplier done) {
    return new Workload(clients, rate, classify, done);
  }
}
