// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.snapshot;

import dev.stele.cli.CliException;
import dev.stele.cli.Terminal;
import dev.stele.snapshot.place.SnapshotPlace;
import dev.stele.snapshot.place.SnapshotPlaces;
import picocli.CommandLine.Parameters;

/** The location of published snapshots. */
final class PlaceArgument {
  @Parameters(
      paramLabel = "PLACE",
      description =
          "A directory, or s3://BUCKET/PREFIX?endpoint=URL&region=NAME; without"
              + " endpoint, Amazon S3. Credentials come from AWS_ACCESS_KEY_ID and"
              + " AWS_SECRET_ACCESS_KEY, or the rest of the AWS provider chain. For stores"
              + " without SHA-256 checksums, add checksum=md5.")
  private String place = "";

  SnapshotPlace open(Terminal terminal) {
    try {
      return SnapshotPlaces.open(place, terminal.directory());
    } catch (IllegalArgumentException | IllegalStateException e) {
      throw CliException.badInput("PLACE", String.valueOf(e.getMessage()));
    }
  }
}
