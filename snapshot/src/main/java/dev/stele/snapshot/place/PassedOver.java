// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place;

import java.util.Optional;

/**
 * Why a candidate snapshot was skipped.
 *
 * @param snapshot empty if the problem is with the place's pointer or listing
 * @param why the type of problem
 * @param message human-readable
 */
public record PassedOver(Optional<PublishedSnapshot> snapshot, Why why, String message) {
  /** The type of problem. */
  public enum Why {
    /** The pointer or the listing names the snapshot, but it does not exist. */
    MISSING,
    /** The file is empty, incomplete, damaged, or not a snapshot. */
    DAMAGED,
    /** A newer release wrote it. */
    NEWER_FORMAT,
    /** The file is a valid snapshot, but does not match its name. */
    MISTAKEN,
    /** The caller's filter rejected it. */
    UNWANTED,
    /** The place failed, or the file is encrypted and no identity matches. */
    UNREADABLE,
    /** The download was too slow. */
    SLOW
  }

  /** A one-line, human-readable description. */
  @Override
  public String toString() {
    return snapshot.map(one -> one.name() + ": ").orElse("") + why + ": " + message;
  }
}
