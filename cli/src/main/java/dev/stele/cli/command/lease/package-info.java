// SPDX-License-Identifier: Apache-2.0
/** `stele lease`. */
@NullMarked
package dev.stele.cli.command.lease;

import org.jspecify.annotations.NullMarked;
