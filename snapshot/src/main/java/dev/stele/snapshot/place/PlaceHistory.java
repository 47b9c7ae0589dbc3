// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place;

import dev.stele.snapshot.SnapshotException;
import dev.stele.snapshot.SnapshotHeader;
import dev.stele.snapshot.SnapshotReader;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/**
 * Keeps a place to one history. It admits only a snapshot that continues what the place holds, and
 * tells which snapshots a later one provably replaces. Each object serves one publication.
 */
final class PlaceHistory {
  private final SnapshotPlace place;
  private final String clusterId;
  private final PublishedSnapshot taken;
  private final Map<PublishedSnapshot, Origin> origins = new HashMap<>();

  /** What is known of a snapshot's cluster. */
  private enum Origin {
    OWN,
    FOREIGN,
    /** Encrypted by a release that recorded no owner. */
    UNRECORDED,
    /** Of a newer format, or not readable now. */
    UNKNOWN,
    /** Its header is missing or damaged, so nothing can be restored from it. */
    USELESS
  }

  /**
   * @param header of the snapshot that is being published
   */
  PlaceHistory(SnapshotPlace place, SnapshotHeader header) {
    this.place = place;
    this.clusterId = header.clusterId();
    this.taken = PublishedSnapshot.of(header);
  }

  /**
   * Call before the snapshot is uploaded.
   *
   * @throws IOException if the place belongs to another cluster, or holds a later state
   */
  void admit(boolean isEncrypted) throws IOException {
    Optional<PublishedSnapshot> last = last();
    if (last.isPresent() && origin(last.get()) == Origin.FOREIGN) {
      throw refusal(
          "%s belongs to another cluster: %s is not of cluster %s, which the endpoints lead to"
              .formatted(place, last.get().name(), clusterId));
    }
    if (last.isPresent() && taken.isBehind(last.get())) {
      throw refusal(
          String.format(
              Locale.ROOT,
              "the store is at epoch %d and revision %d, which is behind %s in %s",
              taken.epoch(),
              taken.revision(),
              last.get().name(),
              place));
    }
    if (isEncrypted
        && place.owner().filter(owner -> owner.clusterId().equals(clusterId)).isEmpty()) {
      place.own(new PlaceOwner(clusterId, taken));
    }
    origins.put(taken, Origin.OWN);
  }

  private static IOException refusal(String why) {
    return new IOException(
        why
            + ". Nothing was published or deleted. If the cluster has lost data, see"
            + " docs/operations/disaster-recovery.md; otherwise correct the endpoints, or publish"
            + " to another place");
  }

  /** The snapshot that readers get. */
  private Optional<PublishedSnapshot> last() {
    try {
      Optional<PublishedSnapshot> latest = place.latest().filter(this::isUsable);
      if (latest.isPresent()) {
        return latest;
      }
    } catch (IOException damaged) {
      // The listing answers too, and the publication repairs the pointer.
    }
    try {
      return place.list().stream()
          .limit(SnapshotCatalogue.MAX_TRIES)
          .filter(this::isUsable)
          .findFirst();
    } catch (IOException absent) {
      // Nothing is deleted without a listing.
      return Optional.empty();
    }
  }

  private boolean isUsable(PublishedSnapshot snapshot) {
    return origin(snapshot) != Origin.USELESS;
  }

  /**
   * Whether a later snapshot of the same cluster and epoch replaces {@code old}. A later epoch
   * replaces nothing: it may have been restored from an older backup.
   *
   * @param all the place's snapshots, the newest first
   */
  boolean isSuperseded(PublishedSnapshot old, List<PublishedSnapshot> all) {
    return switch (origin(old)) {
      case USELESS -> true;
      case FOREIGN, UNKNOWN -> false;
      // The last one stays, because it may be the only backup of another cluster.
      case UNRECORDED ->
          all.stream()
              .filter(other -> other.epoch() == old.epoch() && !other.isBehind(old))
              .filter(other -> other.takenAt().isAfter(old.takenAt()))
              .anyMatch(other -> origin(other) == Origin.UNRECORDED);
      case OWN ->
          all.stream()
              .filter(other -> other.epoch() == old.epoch())
              .filter(
                  other ->
                      other.equals(taken)
                          ? !taken.isBehind(old) && !taken.equals(old)
                          : PublishedSnapshot.NEWEST_FIRST.compare(other, old) < 0)
              .anyMatch(other -> origin(other) == Origin.OWN);
    };
  }

  private Origin origin(PublishedSnapshot snapshot) {
    return origins.computeIfAbsent(snapshot, this::read);
  }

  private Origin read(PublishedSnapshot snapshot) {
    try (SnapshotReader reader = new SnapshotReader(place.read(snapshot))) {
      return of(reader.header().clusterId());
    } catch (SnapshotException e) {
      return switch (e.problem()) {
        case ENCRYPTED -> recorded(snapshot);
        case NEWER, COMPRESSED -> Origin.UNKNOWN;
        case EMPTY, FOREIGN, TRUNCATED, DAMAGED, MIXED -> Origin.USELESS;
      };
    } catch (NoSuchFileException gone) {
      return Origin.USELESS;
    } catch (IOException unreadable) {
      return Origin.UNKNOWN;
    }
  }

  private Origin recorded(PublishedSnapshot snapshot) {
    try {
      return place
          .owner()
          .filter(owner -> owner.covers(snapshot))
          .map(owner -> of(owner.clusterId()))
          .orElse(Origin.UNRECORDED);
    } catch (IOException unreadable) {
      return Origin.UNKNOWN;
    }
  }

  private Origin of(String cluster) {
    return cluster.equals(clusterId) ? Origin.OWN : Origin.FOREIGN;
  }
}
