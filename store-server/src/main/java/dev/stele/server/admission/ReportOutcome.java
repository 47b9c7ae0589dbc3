// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import dev.stele.server.port.CommandLog.Proposal;
import java.time.Duration;

/** The outcome of one report. */
public sealed interface ReportOutcome {
  /** It was written at {@code revision}. */
  record Written(long revision) implements ReportOutcome {}

  /** The report does not differ significantly from the stored member, so it was not written. */
  record Unchanged() implements ReportOutcome {}

  /** The budget is exhausted for {@code retryAfter}. The report was dropped. */
  record Deferred(Duration retryAfter) implements ReportOutcome {}

  /** The member no longer holds its lease: it has to register again. */
  record Lost(String message) implements ReportOutcome {}

  /** It may have been written, or may still be. */
  record Unknown(String message) implements ReportOutcome {}

  /** It was refused, and not written. */
  record Refused(String message) implements ReportOutcome {}

  /** It did not reach the log. */
  record NotProposed(Proposal.NotProposed proposal) implements ReportOutcome {}
}
