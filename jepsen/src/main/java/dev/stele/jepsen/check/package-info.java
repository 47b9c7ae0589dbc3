// SPDX-License-Identifier: Apache-2.0
/**
 * History checkers. Each looks for violations of one guarantee, and reports {@code unknown} if it
 * cannot decide.
 */
@NullMarked
package dev.stele.jepsen.check;

import org.jspecify.annotations.NullMarked;
