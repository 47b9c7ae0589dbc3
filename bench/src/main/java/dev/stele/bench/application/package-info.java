// SPDX-License-Identifier: Apache-2.0
/** A small Java application, on Stele and on Curator, that measures itself in its own JVM. */
@NullMarked
package dev.stele.bench.application;

import org.jspecify.annotations.NullMarked;
