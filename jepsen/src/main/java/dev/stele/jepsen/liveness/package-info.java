// SPDX-License-Identifier: Apache-2.0
/** The liveness mode: a quorum must make progress, whatever happened before and to the others. */
@NullMarked
package dev.stele.jepsen.liveness;

import org.jspecify.annotations.NullMarked;
