// SPDX-License-Identifier: Apache-2.0
/**
 * The systems of the comparison, each with its processes on loopback and its client. The clients
 * are equally simple, for a fair comparison.
 */
@NullMarked
package dev.stele.bench.system;

import org.jspecify.annotations.NullMarked;
