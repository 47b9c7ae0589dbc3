// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.core.model.LeaseRef;
import java.time.Duration;

/** Reports what happens to leases, for metrics and log lines. */
interface LeaseNotes {
  /** This node has started the timers of {@code leases} leases. */
  void began(long term, int leases);

  /** This node has stopped its lease timers. */
  void ended(long term);

  /** {@code lease} is no longer held. */
  void lost(LeaseRef lease, Loss loss);

  /** The process or the thread was paused. All deadlines were extended by that time. */
  void stalled(Duration stall);

  /** It is unknown whether {@code lease} has ended. */
  void endUnknown(LeaseRef lease, String message);

  /** Why a lease ended. */
  enum Loss {
    EXPIRED,
    RELEASED
  }
}
