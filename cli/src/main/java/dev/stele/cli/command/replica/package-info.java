// SPDX-License-Identifier: Apache-2.0
/** Commands that run a replica or report what replicas have applied. */
@NullMarked
package dev.stele.cli.command.replica;

import org.jspecify.annotations.NullMarked;
