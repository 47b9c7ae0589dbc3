// SPDX-License-Identifier: Apache-2.0
/** Human-readable and machine-readable output. */
@NullMarked
package dev.stele.cli.output;

import org.jspecify.annotations.NullMarked;
