// SPDX-License-Identifier: Apache-2.0
/** Mutants: bugs that are injected into servers, to test that the checkers detect them. */
@NullMarked
package dev.stele.jepsen.mutants;

import org.jspecify.annotations.NullMarked;
