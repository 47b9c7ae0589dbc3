// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.time.Duration;

/**
 * The node that responded, and the state that it responded from.
 *
 * @param clusterId the cluster's id
 * @param epoch the cluster epoch, incremented by a restore. Revisions of different epochs are not
 *     comparable
 * @param member the id of the node that responded
 * @param leader the leader's id, as far as {@code member} knows; empty if unknown
 * @param leaderEndpoint the leader's API address, {@code host:port}; empty if {@code leader} is
 *     empty
 * @param term the leader's term
 * @param revision the revision of the response
 * @param storeTimeMillis store time at that revision, in milliseconds. Independent of wall clocks
 * @param leaderContactAge an upper bound on the staleness of a local read: the time since {@code
 *     member} last had everything that its leader had committed. Zero on a leader with a quorum; a
 *     hundred years if unknown
 */
public record ResponseInfo(
    String clusterId,
    long epoch,
    String member,
    String leader,
    String leaderEndpoint,
    long term,
    long revision,
    long storeTimeMillis,
    Duration leaderContactAge) {}
