// SPDX-License-Identifier: Apache-2.0
/** `stele claim`: pools and claims. */
@NullMarked
package dev.stele.cli.command.claim;

import org.jspecify.annotations.NullMarked;
