// SPDX-License-Identifier: Apache-2.0
/** The node's memory budget. Everything that a client makes a node retain is reserved here. */
@NullMarked
package dev.stele.server.memory;

import org.jspecify.annotations.NullMarked;
