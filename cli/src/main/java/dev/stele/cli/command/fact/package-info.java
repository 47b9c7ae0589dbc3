// SPDX-License-Identifier: Apache-2.0
/** Commands that read, write, watch, export and import facts. */
@NullMarked
package dev.stele.cli.command.fact;

import org.jspecify.annotations.NullMarked;
