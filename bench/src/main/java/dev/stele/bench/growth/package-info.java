// SPDX-License-Identifier: Apache-2.0
/** Measures how Stele's performance changes with the number of facts, nodes and watchers. */
@NullMarked
package dev.stele.bench.growth;

import org.jspecify.annotations.NullMarked;
