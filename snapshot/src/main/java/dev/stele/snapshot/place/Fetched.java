// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place;

import dev.stele.snapshot.SnapshotHeader;
import dev.stele.snapshot.SnapshotSummary;
import java.nio.file.Path;

/**
 * A snapshot that was copied from a place.
 *
 * @param snapshot its name in the place
 * @param header its cluster, epoch, revision and time
 * @param summary its number of facts and its size, all verified
 * @param file the copy
 */
public record Fetched(
    PublishedSnapshot snapshot, SnapshotHeader header, SnapshotSummary summary, Path file) {}
