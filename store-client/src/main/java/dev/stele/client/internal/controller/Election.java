// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Facts;
import dev.stele.client.LeaseOptions;
import dev.stele.client.Leases;
import dev.stele.client.internal.concurrent.Scheduler;
import java.time.Duration;
import java.util.function.UnaryOperator;

/**
 * How a controller, an elector or a pool's workers campaign for their leases.
 *
 * @param watchdog a timer that the application cannot block
 * @param threads run the application's code
 * @param offices wraps a controller's work under each lease
 */
record Election(
    Leases leases,
    SharedLeases shared,
    KeyConflicts.Local controllers,
    Duration ttl,
    Scheduler time,
    Scheduler watchdog,
    WorkThreads threads,
    UnaryOperator<Campaign.Office> offices) {
  /** A campaign under the client's default holder name. */
  Campaign campaign(String owner, String lease, Facts facts, Campaign.Office office) {
    return new Campaign(
        this, facts, new Campaign.Seat(owner, lease, LeaseOptions.ttl(ttl)), office);
  }
}
