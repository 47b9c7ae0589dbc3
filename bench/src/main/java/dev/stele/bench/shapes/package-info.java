// SPDX-License-Identifier: Apache-2.0
/** Runs many shapes of load on Stele and on etcd, to find those that Stele handles far worse. */
@NullMarked
package dev.stele.bench.shapes;

import org.jspecify.annotations.NullMarked;
