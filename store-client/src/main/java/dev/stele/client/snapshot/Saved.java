// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.snapshot;

import dev.stele.snapshot.SnapshotHeader;
import dev.stele.snapshot.SnapshotSummary;
import java.time.Duration;
import java.util.Optional;

/**
 * A finished snapshot.
 *
 * @param header its cluster, epoch, revision and time
 * @param summary its number of facts and its size
 * @param age empty if a quorum confirmed the state. Otherwise an upper bound on its age, as in
 *     {@link dev.stele.client.ResponseInfo#leaderContactAge}
 */
public record Saved(SnapshotHeader header, SnapshotSummary summary, Optional<Duration> age) {}
