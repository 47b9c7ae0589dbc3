// SPDX-License-Identifier: Apache-2.0
/**
 * Periodic work that only the leader does: it compacts old history, expires unused client sessions,
 * and revokes claims whose drain timed out. All of it runs in small steps on one thread that never
 * blocks.
 */
@NullMarked
package dev.stele.server.maintenance;

import org.jspecify.annotations.NullMarked;
