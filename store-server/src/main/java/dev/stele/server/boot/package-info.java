// SPDX-License-Identifier: Apache-2.0

/**
 * Assembles one node: configuration, data directory, startup and shutdown order, and handling of
 * fatal faults. The only package that depends on all the others.
 */
@NullMarked
package dev.stele.server.boot;

import org.jspecify.annotations.NullMarked;
