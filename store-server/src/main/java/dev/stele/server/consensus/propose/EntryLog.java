// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.propose;

/** The Raft log, as the proposer sees it. */
public interface EntryLog {
  /**
   * Appends one entry. Does not wait for the disk. Called by one thread, so the log order is the
   * call order. The outcome is reported to {@code batch}.
   */
  void submit(ProposedEntry batch);
}
