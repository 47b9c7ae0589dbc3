// SPDX-License-Identifier: Apache-2.0
/** `stele member`. */
@NullMarked
package dev.stele.cli.command.member;

import org.jspecify.annotations.NullMarked;
