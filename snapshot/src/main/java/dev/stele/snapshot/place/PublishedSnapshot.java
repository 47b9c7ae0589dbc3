// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place;

import dev.stele.snapshot.SnapshotHeader;
import java.time.Instant;
import java.util.Comparator;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A snapshot in a {@link SnapshotPlace}. Its file name encodes these fields, so listing needs no
 * file to be opened, and names sort by age.
 *
 * @param epoch the cluster epoch
 * @param revision the revision of the facts, in that epoch
 * @param takenAt when it was taken, with millisecond precision
 */
public record PublishedSnapshot(long epoch, long revision, Instant takenAt) {
  /** Orders snapshots by epoch and revision, the newest first. */
  public static final Comparator<PublishedSnapshot> NEWEST_FIRST =
      Comparator.comparingLong(PublishedSnapshot::epoch)
          .thenComparingLong(PublishedSnapshot::revision)
          .thenComparing(PublishedSnapshot::takenAt)
          .reversed();

  /** The prefix of all snapshot names. */
  public static final String NAME_START = "stele-";

  private static final Pattern NAME =
      Pattern.compile(NAME_START + "(\\d{6,19})-(\\d{19})-(\\d{13,19})\\.snapshot");

  /** The snapshot that has this header. */
  public static PublishedSnapshot of(SnapshotHeader header) {
    return new PublishedSnapshot(header.epoch(), header.revision(), header.takenAt());
  }

  /** Parses a file name; empty if it is not a snapshot's name. */
  public static Optional<PublishedSnapshot> parse(String name) {
    Matcher parts = NAME.matcher(name);
    if (!parts.matches()) {
      return Optional.empty();
    }
    try {
      return Optional.of(
          new PublishedSnapshot(
              Long.parseLong(parts.group(1)),
              Long.parseLong(parts.group(2)),
              Instant.ofEpochMilli(Long.parseLong(parts.group(3)))));
    } catch (NumberFormatException e) {
      return Optional.empty();
    }
  }

  /** Whether this is an earlier state than {@code other}, if both are of one cluster. */
  boolean isBehind(PublishedSnapshot other) {
    return epoch < other.epoch || (epoch == other.epoch && revision < other.revision);
  }

  /** Whether this is {@code first}, or follows it both in time and in state. */
  boolean isSince(PublishedSnapshot first) {
    return !takenAt.isBefore(first.takenAt) && !isBehind(first);
  }

  /** The name of its file. */
  public String name() {
    return String.format(
        Locale.ROOT,
        "%s%06d-%019d-%013d.snapshot",
        NAME_START,
        epoch,
        revision,
        takenAt.toEpochMilli());
  }
}
