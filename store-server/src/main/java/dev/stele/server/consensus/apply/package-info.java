// SPDX-License-Identifier: Apache-2.0
/** Applies committed log entries to the store, at nodes and at relays. */
@NullMarked
package dev.stele.server.consensus.apply;

import org.jspecify.annotations.NullMarked;
