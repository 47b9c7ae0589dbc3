// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import java.util.function.IntFunction;

/**
 * One kind of request to one endpoint, which a node has accepted.
 *
 * @param requests by the number of the call
 * @param outcome of a single call
 * @param bytes that one call sends and receives
 */
record Shape(
    Endpoint endpoint,
    String name,
    Samples.Sample sample,
    IntFunction<Call.Request> requests,
    String outcome,
    long bytes) {
  /** Whether it was derived from the smallest sample. */
  boolean isGenerated() {
    return !name.equals(sample.shape());
  }

  /** Whether a call stays in flight even if its client is fast. */
  boolean lasts() {
    return endpoint.streamsResponses() || sample.has("waits");
  }

  @Override
  public String toString() {
    return endpoint + " " + name;
  }
}
