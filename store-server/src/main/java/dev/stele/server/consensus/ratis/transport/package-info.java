// SPDX-License-Identifier: Apache-2.0

/**
 * The Raft transport, behind Ratis's transport interface: one connection per direction between two
 * nodes, frames that carry Ratis's messages, and the leader's append pipelines.
 */
@NullMarked
package dev.stele.server.consensus.ratis.transport;

import org.jspecify.annotations.NullMarked;
