// SPDX-License-Identifier: Apache-2.0
/** `stele kind`: the policies of kinds. */
@NullMarked
package dev.stele.cli.command.kind;

import org.jspecify.annotations.NullMarked;
