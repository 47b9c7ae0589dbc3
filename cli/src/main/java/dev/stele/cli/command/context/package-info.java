// SPDX-License-Identifier: Apache-2.0
/** `stele context`: saved connection settings. */
@NullMarked
package dev.stele.cli.command.context;

import org.jspecify.annotations.NullMarked;
