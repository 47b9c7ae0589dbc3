// SPDX-License-Identifier: Apache-2.0
/** `stele snapshot`. */
@NullMarked
package dev.stele.cli.command.snapshot;

import org.jspecify.annotations.NullMarked;
