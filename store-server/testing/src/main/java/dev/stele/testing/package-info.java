// SPDX-License-Identifier: Apache-2.0

/** Support for running Stele clusters in other projects' tests. */
@NullMarked
package dev.stele.testing;

import org.jspecify.annotations.NullMarked;
