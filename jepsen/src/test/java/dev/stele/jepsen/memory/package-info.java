// SPDX-License-Identifier: Apache-2.0
/** Tests of the memory budget: does a node account what it holds, and does it survive overload? */
@NullMarked
package dev.stele.jepsen.memory;

import org.jspecify.annotations.NullMarked;
