// SPDX-License-Identifier: Apache-2.0
/**
 * A server without Raft: it follows a node's log, and implements the ports that the listeners use.
 */
@NullMarked
package dev.stele.server.relay;

import org.jspecify.annotations.NullMarked;
