// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.snapshot;

import dev.stele.snapshot.SnapshotHeader;
import dev.stele.snapshot.SnapshotSummary;

/**
 * A finished snapshot.
 *
 * @param header its cluster, epoch, revision and time
 * @param summary its number of facts and its size
 */
public record Saved(SnapshotHeader header, SnapshotSummary summary) {}
