// SPDX-License-Identifier: Apache-2.0
/** {@code stele bench locks}: long queues and silent waiters, on Stele and on Curator. */
@NullMarked
package dev.stele.bench.locks;

import org.jspecify.annotations.NullMarked;
