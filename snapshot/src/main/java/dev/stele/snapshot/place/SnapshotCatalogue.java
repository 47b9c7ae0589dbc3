// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place;

import dev.stele.snapshot.FileFailure;
import dev.stele.snapshot.SnapshotHeader;
import dev.stele.snapshot.SnapshotReader;
import dev.stele.snapshot.WholeFile;
import dev.stele.snapshot.place.PassedOver.Why;
import dev.stele.snapshot.place.VerifyingStream.Content;
import dev.stele.snapshot.place.VerifyingStream.UnusableSnapshot;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/**
 * Finds the newest usable snapshot in a place and copies or reads it. It tries the one that the
 * pointer names first, and then the others, the newest first. Thread-safe, as long as no two
 * callers copy to the same file.
 */
public final class SnapshotCatalogue {
  /** The maximum number of snapshots that are tried. */
  public static final int MAX_TRIES = 16;

  private static final LongAdder FAILURES = new LongAdder();

  private final SnapshotPlace place;
  private final Consumer<PassedOver> passedOver;
  private final LongSupplier nanoTime;

  /**
   * Searches in {@code place}, which the caller closes.
   *
   * @param passedOver notified of each unusable snapshot, and of an unreadable pointer or listing,
   *     on the calling thread
   */
  public SnapshotCatalogue(SnapshotPlace place, Consumer<PassedOver> passedOver) {
    this(place, passedOver, System::nanoTime);
  }

  SnapshotCatalogue(SnapshotPlace place, Consumer<PassedOver> passedOver, LongSupplier nanoTime) {
    this.place = place;
    this.passedOver = passedOver;
    this.nanoTime = nanoTime;
  }

  /** The number of reads from any place in this process that failed or were too slow. */
  public static long failures() {
    return FAILURES.sum();
  }

  /**
   * Copies the newest usable snapshot to {@code into}. The file is replaced only when the copy is
   * verified and durable. Blocks, for a bounded time even if the place fails, returns bad data or
   * is slow.
   *
   * @param wanted filters snapshots by their header, before the rest is read
   * @return empty if no snapshot is usable; {@code passedOver} has received the causes
   * @throws IOException if {@code into} cannot be written
   */
  public Optional<Fetched> fetchNewest(Path into, Predicate<SnapshotHeader> wanted)
      throws IOException {
    return newest(snapshot -> {
      Content content =
          WholeFile.write(
              into, copy -> VerifyingStream.copy(place, snapshot, copy, wanted, nanoTime));
      return new Fetched(snapshot, content.header(), content.summary(), into);
    });
  }

  /**
   * Reads the facts of a snapshot.
   *
   * @param <T> the type of the result
   */
  @FunctionalInterface
  public interface Reading<T> {
    /**
     * Reads all facts. The result is used only if the whole file passes verification.
     *
     * @throws IOException if the snapshot is unusable; then the next one is tried
     */
    T read(SnapshotReader reader) throws IOException;
  }

  /**
   * Reads the newest usable snapshot without keeping a copy. Blocks like {@link #fetchNewest}.
   *
   * @param wanted filters snapshots by their header, before the rest is read
   * @return empty if no snapshot is usable; {@code passedOver} has received the causes
   */
  public <T> Optional<T> readNewest(Predicate<SnapshotHeader> wanted, Reading<T> reading) {
    try {
      return newest(snapshot ->
          VerifyingStream.read(
              place,
              snapshot,
              OutputStream.nullOutputStream(),
              wanted,
              nanoTime,
              reader -> {
                T made = reading.read(reader);
                if (reader.summary().isEmpty()) {
                  throw new IllegalStateException("not all facts were read");
                }
                return made;
              }));
    } catch (IOException e) {
      throw new UncheckedIOException("nothing is written, so that can't fail", e);
    }
  }

  /** One attempt. Throws {@link UnusableSnapshot} if another snapshot should be tried. */
  private interface Attempt<T> {
    T with(PublishedSnapshot snapshot) throws IOException;
  }

  private <T> Optional<T> newest(Attempt<T> attempt) throws IOException {
    Set<PublishedSnapshot> tried = new HashSet<>();
    Optional<PublishedSnapshot> latest = latest();
    if (latest.isPresent()) {
      tried.add(latest.get());
      Optional<T> made = attempt(latest.get(), attempt);
      if (made.isPresent()) {
        return made;
      }
    }
    for (PublishedSnapshot next : list()) {
      if (tried.size() == MAX_TRIES) {
        break;
      }
      if (tried.add(next)) {
        Optional<T> made = attempt(next, attempt);
        if (made.isPresent()) {
          return made;
        }
      }
    }
    return Optional.empty();
  }

  private Optional<PublishedSnapshot> latest() {
    try {
      return place.latest();
    } catch (IOException e) {
      pass(Optional.empty(), Why.UNREADABLE, "cannot read the pointer: " + FileFailure.text(e));
      return Optional.empty();
    }
  }

  private List<PublishedSnapshot> list() {
    try {
      return place.list();
    } catch (IOException e) {
      pass(Optional.empty(), Why.UNREADABLE, "cannot list the snapshots: " + FileFailure.text(e));
      return List.of();
    }
  }

  private <T> Optional<T> attempt(PublishedSnapshot snapshot, Attempt<T> attempt)
      throws IOException {
    try {
      return Optional.of(attempt.with(snapshot));
    } catch (UnusableSnapshot e) {
      pass(Optional.of(snapshot), e.why(), FileFailure.text(e));
      return Optional.empty();
    }
  }

  private void pass(Optional<PublishedSnapshot> snapshot, Why why, String message) {
    if (why == Why.UNREADABLE || why == Why.SLOW) {
      FAILURES.increment();
    }
    passedOver.accept(new PassedOver(snapshot, why, message));
  }
}
