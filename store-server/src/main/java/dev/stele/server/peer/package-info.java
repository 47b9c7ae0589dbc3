// SPDX-License-Identifier: Apache-2.0
/** Calls between nodes: checkpoints, status queries and forwarded lease renewals. */
@NullMarked
package dev.stele.server.peer;

import org.jspecify.annotations.NullMarked;
