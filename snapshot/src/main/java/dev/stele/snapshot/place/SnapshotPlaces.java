// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place;

import dev.stele.snapshot.Identities;
import dev.stele.snapshot.place.s3.S3Location;
import dev.stele.snapshot.place.s3.S3Place;
import dev.stele.tls.internal.FileNames;
import java.net.URI;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;

/** Opens a place from its text form. */
public final class SnapshotPlaces {
  private static final Pattern SCHEME = Pattern.compile("([A-Za-z][A-Za-z0-9+.-]+):.*");

  private SnapshotPlaces() {}

  /** Returns {@code place} with its encrypted snapshots readable. Closing the result closes it. */
  public static SnapshotPlace decrypting(SnapshotPlace place, Identities identities) {
    return new DecryptingPlace(place, identities);
  }

  /**
   * Opens a directory ({@code /backups/stele}, {@code file:/backups/stele}) or a bucket ({@code
   * s3://bucket/prefix?endpoint=https://…&region=…}). Sends no request yet.
   *
   * @throws IllegalArgumentException if {@code location} is invalid
   * @throws IllegalStateException if it is a bucket and the AWS SDK is not on the class path
   */
  public static SnapshotPlace open(String location) {
    return open(location, Path.of(""));
  }

  /** Opens a place, resolving relative paths against {@code directory}. */
  public static SnapshotPlace open(String location, Path directory) {
    if (location.isBlank()) {
      throw new IllegalArgumentException("the place must not be empty");
    }
    var scheme = SCHEME.matcher(location);
    if (!scheme.matches()) {
      return folder(location, directory);
    }
    return switch (scheme.group(1).toLowerCase(Locale.ROOT)) {
      case "file" -> file(location);
      case "s3" -> objectStore(S3Location.parse(location));
      default ->
          throw new IllegalArgumentException(
              "unsupported scheme '"
                  + scheme.group(1)
                  + ":' for a snapshot place: use a directory, file:/… or s3://bucket/prefix");
    };
  }

  private static SnapshotPlace folder(String location, Path directory) {
    try {
      Path folder = directory.resolve(location).normalize();
      Optional<String> problem = FileNames.problem(folder);
      if (problem.isPresent()) {
        throw new InvalidPathException(location, problem.get());
      }
      return new DirectoryPlace(folder);
    } catch (InvalidPathException e) {
      throw new IllegalArgumentException(
          "'" + location + "' is not a valid path: " + e.getReason(), e);
    }
  }

  private static SnapshotPlace objectStore(S3Location location) {
    try {
      return S3Place.open(location);
    } catch (NoClassDefFoundError e) {
      throw new IllegalStateException(
          "s3:// needs the AWS SDK on the class path: software.amazon.awssdk:s3, version 2", e);
    }
  }

  private static SnapshotPlace file(String location) {
    try {
      return new DirectoryPlace(Path.of(URI.create(location)));
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(
          "'" + location + "' is not a valid file URI: use file:/directory with an absolute path",
          e);
    }
  }
}
