// SPDX-License-Identifier: Apache-2.0
/** The subcommands of {@code stele auth}, which manage permissions. */
@NullMarked
package dev.stele.cli.auth;

import org.jspecify.annotations.NullMarked;
