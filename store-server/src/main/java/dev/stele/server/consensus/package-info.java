// SPDX-License-Identifier: Apache-2.0
/**
 * This node's Raft layer behind the ports, membership changes, and snapshot downloads from peers.
 * Unrelated to the kind {@code member}, which clients register.
 */
@NullMarked
package dev.stele.server.consensus;

import org.jspecify.annotations.NullMarked;
