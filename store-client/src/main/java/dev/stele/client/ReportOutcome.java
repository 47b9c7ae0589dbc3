// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.time.Duration;

/** What the store did with a report. */
public sealed interface ReportOutcome {
  /** The report was written, at {@code revision}. */
  record Written(long revision) implements ReportOutcome {}

  /** The change is below the reporting threshold, so nothing was written. */
  record Unchanged() implements ReportOutcome {}

  /** The report was rate limited and dropped: report again after {@code after}. */
  record Deferred(Duration after) implements ReportOutcome {}

  /** The registration has ended. */
  record Lost(String message) implements ReportOutcome {}

  /** The outcome is unknown: report again. */
  record Unknown(String message) implements ReportOutcome {}

  /** The report was rejected, and nothing was written. */
  record Refused(String message) implements ReportOutcome {}
}
