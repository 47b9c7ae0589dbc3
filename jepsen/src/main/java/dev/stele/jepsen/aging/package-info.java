// SPDX-License-Identifier: Apache-2.0
/** The aging run: a lightly loaded cluster with accelerated timers must not keep growing. */
@NullMarked
package dev.stele.jepsen.aging;

import org.jspecify.annotations.NullMarked;
