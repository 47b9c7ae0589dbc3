// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place;

import dev.stele.snapshot.Identities;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** A place whose snapshots are decrypted as they are read. */
record DecryptingPlace(SnapshotPlace place, Identities identities) implements SnapshotPlace {
  @Override
  public InputStream read(PublishedSnapshot snapshot) throws IOException {
    return identities.decrypt(place.read(snapshot));
  }

  @Override
  public List<PublishedSnapshot> list() throws IOException {
    return place.list();
  }

  @Override
  public Optional<PublishedSnapshot> latest() throws IOException {
    return place.latest();
  }

  @Override
  public void publish(PublishedSnapshot snapshot, Path file) throws IOException {
    place.publish(snapshot, file);
  }

  @Override
  public void point(PublishedSnapshot snapshot) throws IOException {
    place.point(snapshot);
  }

  @Override
  public Optional<PlaceOwner> owner() throws IOException {
    return place.owner();
  }

  @Override
  public void own(PlaceOwner owner) throws IOException {
    place.own(owner);
  }

  @Override
  public Optional<PlaceKinds> kinds() throws IOException {
    return place.kinds();
  }

  @Override
  public void recordKinds(PlaceKinds kinds) throws IOException {
    place.recordKinds(kinds);
  }

  @Override
  public void delete(PublishedSnapshot snapshot) throws IOException {
    place.delete(snapshot);
  }

  @Override
  public void clean() throws IOException {
    place.clean();
  }

  @Override
  public void close() {
    place.close();
  }

  @Override
  public String toString() {
    return place.toString();
  }
}
