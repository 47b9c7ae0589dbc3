// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * A place for published snapshots: a directory, or a bucket in an object store. A snapshot appears
 * there only when it is complete. Thread-safe. Every method blocks, for a limited time.
 */
@SuppressWarnings("InvalidBlockTag") // Error Prone does not know that methods can be hidden.
public interface SnapshotPlace extends AutoCloseable {
  /** Lists all snapshots, the newest first. */
  List<PublishedSnapshot> list() throws IOException;

  /**
   * Returns the snapshot that the pointer names, even if it does not exist; empty if there is no
   * pointer.
   *
   * @throws IOException also if the pointer is damaged
   */
  Optional<PublishedSnapshot> latest() throws IOException;

  /**
   * Opens a snapshot.
   *
   * @throws java.nio.file.NoSuchFileException if it does not exist
   */
  InputStream read(PublishedSnapshot snapshot) throws IOException;

  /** Copies {@code file} to the place. It appears there only when it is complete and durable. */
  void publish(PublishedSnapshot snapshot, Path file) throws IOException;

  /** Sets the pointer to {@code snapshot}, which must exist. */
  void point(PublishedSnapshot snapshot) throws IOException;

  /**
   * Returns what {@link #own} recorded; empty if nothing, or if this place cannot record it.
   *
   * @hidden
   */
  default Optional<PlaceOwner> owner() throws IOException {
    return Optional.empty();
  }

  /**
   * Records the cluster of encrypted snapshots. A place that cannot do so keeps them all.
   *
   * @hidden
   */
  default void own(PlaceOwner owner) throws IOException {}

  /**
   * Returns what {@link #recordKinds} recorded; empty if nothing.
   *
   * @hidden
   */
  default Optional<PlaceKinds> kinds() throws IOException {
    return Optional.empty();
  }

  /**
   * Records the kinds in encrypted snapshots. In a place that cannot do so, only a full snapshot
   * replaces them.
   *
   * @hidden
   */
  default void recordKinds(PlaceKinds kinds) throws IOException {}

  /** Deletes a snapshot. Does nothing if it does not exist. */
  void delete(PublishedSnapshot snapshot) throws IOException;

  /**
   * Deletes unfinished files of publishers that were killed. Only the publisher that has the lock
   * may call this.
   */
  void clean() throws IOException;

  @Override
  void close();
}
