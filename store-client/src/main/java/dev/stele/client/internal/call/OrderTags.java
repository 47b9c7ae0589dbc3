// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.call;

import java.security.SecureRandom;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Numbers a client's {@link RpcMethod#ordered ordered} calls, so that the leader recognizes an
 * attempt that arrives late. Thread-safe.
 */
final class OrderTags {
  private final AtomicLong sequence = new AtomicLong();
  private long client;

  /** From the leader, which refuses a call with any other and names the right one. */
  private volatile long ticket;

  long nextSequence() {
    return sequence.incrementAndGet();
  }

  void ticket(long issued) {
    ticket = issued;
  }

  /** The tag for an attempt that is sent now. */
  synchronized String tag(long callSequence) {
    if (client == 0) {
      client = new SecureRandom().nextLong() | 1;
    }
    return ticket + ":" + client + ":" + callSequence;
  }
}
