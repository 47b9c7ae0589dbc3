// SPDX-License-Identifier: Apache-2.0
/** Finds the command that a user meant, after the given one has failed. Nothing here runs it. */
@NullMarked
package dev.stele.cli.suggest;

import org.jspecify.annotations.NullMarked;
