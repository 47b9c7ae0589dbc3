// SPDX-License-Identifier: Apache-2.0
/** Commands that inspect a cluster or change its nodes. */
@NullMarked
package dev.stele.cli.command.cluster;

import org.jspecify.annotations.NullMarked;
