// SPDX-License-Identifier: Apache-2.0
/** Runs a child process for as long as a lease or a registration is held. */
@NullMarked
package dev.stele.cli.command.hold;

import org.jspecify.annotations.NullMarked;
