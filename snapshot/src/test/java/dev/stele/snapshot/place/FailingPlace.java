// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** A place in memory, of which chosen calls fail. */
final class FailingPlace implements SnapshotPlace {
  final Map<PublishedSnapshot, byte[]> files = new TreeMap<>(PublishedSnapshot.NEWEST_FIRST);
  Optional<PublishedSnapshot> pointer = Optional.empty();
  Optional<PlaceOwner> owner = Optional.empty();
  private Optional<PlaceKinds> recorded = Optional.empty();
  private Outage outage = Outage.NONE;
  private int calls;
  private boolean isRecovered;

  /**
   * Fails {@code length} calls, from number {@code first} on.
   *
   * @param isLate whether a write takes effect, and a download begins, before it fails
   */
  record Outage(int first, int length, boolean isLate) {
    static final Outage NONE = new Outage(0, 0, false);
  }

  /** A place with the same content. */
  FailingPlace with(Outage next) {
    FailingPlace copy = new FailingPlace();
    copy.files.putAll(files);
    copy.pointer = pointer;
    copy.owner = owner;
    copy.recorded = recorded;
    copy.outage = next;
    return copy;
  }

  int calls() {
    return calls;
  }

  /** Ends the outage, and the counting of calls. */
  void recover() {
    isRecovered = true;
  }

  private boolean fails() {
    if (isRecovered) {
      return false;
    }
    int since = calls++ - outage.first();
    return since >= 0 && since < outage.length();
  }

  private void call(Runnable effect) throws IOException {
    boolean fails = fails();
    if (!fails || outage.isLate()) {
      effect.run();
    }
    if (fails) {
      throw new IOException("outage");
    }
  }

  @Override
  public List<PublishedSnapshot> list() throws IOException {
    call(() -> {});
    return List.copyOf(files.keySet());
  }

  @Override
  public Optional<PublishedSnapshot> latest() throws IOException {
    call(() -> {});
    return pointer;
  }

  @Override
  public InputStream read(PublishedSnapshot snapshot) throws IOException {
    byte[] file = files.get(snapshot);
    if (fails()) {
      if (file == null || !outage.isLate()) {
        throw new IOException("outage");
      }
      InputStream broken = InputStream.nullInputStream();
      broken.close();
      return new SequenceInputStream(new ByteArrayInputStream(file, 0, 5), broken);
    }
    if (file == null) {
      throw new NoSuchFileException(snapshot.name());
    }
    return new ByteArrayInputStream(file);
  }

  @Override
  public void publish(PublishedSnapshot snapshot, Path file) throws IOException {
    byte[] bytes = Files.readAllBytes(file);
    call(() -> files.put(snapshot, bytes));
  }

  @Override
  public void point(PublishedSnapshot snapshot) throws IOException {
    call(() -> pointer = Optional.of(snapshot));
  }

  @Override
  public Optional<PlaceOwner> owner() throws IOException {
    call(() -> {});
    return owner;
  }

  @Override
  public void own(PlaceOwner next) throws IOException {
    call(() -> owner = Optional.of(next));
  }

  @Override
  public Optional<PlaceKinds> kinds() throws IOException {
    call(() -> {});
    return recorded;
  }

  @Override
  public void recordKinds(PlaceKinds kinds) throws IOException {
    call(() -> recorded = Optional.of(kinds));
  }

  @Override
  public void delete(PublishedSnapshot snapshot) throws IOException {
    call(() -> files.remove(snapshot));
  }

  @Override
  public void clean() throws IOException {
    call(() -> {});
  }

  @Override
  public void close() {}
}
