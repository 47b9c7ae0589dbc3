// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

/** Bugs in leases. The judge must find each of them. */
enum Mutant {
  NONE,
  /** A renewal is acknowledged without a confirmation of the leadership. */
  RENEWAL_IS_NOT_CONFIRMED,
  /** A follower forwards a renewal with a term that it read before. */
  VOTE_PRECEDES_THE_RENEWAL,
  /** A lease can be renewed after its end was proposed. */
  RENEWED_WHILE_CLOSING,
  /** Time counts while the node is paused. */
  STALL_IS_NOT_GIVEN_BACK,
  /** A new leader counts from the acquisition and not from the start of its term. */
  OLD_DEADLINES_ARE_KEPT,
  /** Ends are proposed before the waiting renewals are handled, and without a confirmation. */
  EXPIRY_IS_NOT_CONFIRMED,
  /** Deadlines are checked before the waiting renewals are handled. */
  EXPIRY_COMES_BEFORE_RENEWALS,
  /**
   * A renewal is acknowledged when the clear of its checkpoint is proposed, not when it is decided.
   */
  CLEAR_IS_NOT_AWAITED,
  /** A new leader gives a lease its whole TTL and ignores its checkpoint. */
  CHECKPOINT_IS_IGNORED,
  /** A confirmed leader answers before it has applied what the confirmation requires. */
  APPLY_IS_NOT_AWAITED,
  /** A holder counts from the answer and not from when it sent the renewal. */
  HOLDER_COUNTS_FROM_THE_ANSWER,
  /** A command of a leader counts although it reaches the log in a later term. */
  STAMP_OUTLIVES_ITS_TERM,
  /** The time that a caller waited at another node is ignored. */
  WAITED_TIME_IS_IGNORED
}
