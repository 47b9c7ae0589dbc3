// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.liveness;

import java.util.Locale;

/** A fault of one node. Clients still reach a node that is cut off from its peers. */
public enum Outage {
  KILLED("is killed"),
  PAUSED("is paused"),
  ISOLATED("is cut off from its peers"),
  DEAF("receives nothing from its peers"),
  MUTE("cannot send to its peers"),
  HUNG_DISK("has a disk that hangs"),
  SLOW_DISK("has a slow disk"),
  FAILING_DISK("has a disk that fails"),
  DAMAGED_LOG("has damaged log files"),
  STARVED("is starved of CPU"),
  CROWDED("has more clients than descriptors");

  final String description;

  Outage(String description) {
    this.description = description;
  }

  /** Its name on the command line. */
  public String optionName() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /** Whether a leader with this fault may stay, as long as the cluster makes progress. */
  boolean mayLead() {
    return this == DAMAGED_LOG || this == STARVED || this == CROWDED;
  }

  boolean mayExit() {
    return this == FAILING_DISK || this == DAMAGED_LOG;
  }
}
