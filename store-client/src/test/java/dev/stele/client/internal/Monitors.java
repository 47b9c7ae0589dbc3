// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.management.ManagementFactory;
import java.lang.management.MonitorInfo;
import java.lang.management.ThreadInfo;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * Checks that the client holds none of its locks when it sends a call or runs a callback of a user.
 * Either may take any time, and may wait for a thread that needs the same lock.
 */
final class Monitors {
  /** Has validators run one at a time, which is all that it is for: nothing else waits for it. */
  private static final String OF_VERDICTS = "dev.stele.client.internal.replica.ViewPublisher";

  /** A look takes a millisecond, and tests of limits do one thing ten thousand times. */
  private static final int MOST_LOOKS_AT_ONE_THING = 200;

  private final Queue<String> held = new ConcurrentLinkedQueue<>();
  private final Map<String, Integer> polls = new ConcurrentHashMap<>();

  /** Something leaves the client on this thread. */
  void poll(String what) {
    if (polls.merge(what, 1, Integer::sum) > MOST_LOOKS_AT_ONE_THING) {
      return;
    }
    long[] self = {Thread.currentThread().threadId()};
    ThreadInfo info = ManagementFactory.getThreadMXBean().getThreadInfo(self, true, false)[0];
    for (MonitorInfo monitor : info.getLockedMonitors()) {
      StackTraceElement where = monitor.getLockedStackFrame();
      String owner = where.getClassName();
      if (owner.startsWith("dev.stele.client.") && !owner.equals(OF_VERDICTS)) {
        held.add(what + " under the monitor of " + where);
      }
    }
  }

  void assertNoneWasHeld() {
    assertThat(held).isEmpty();
  }
}
