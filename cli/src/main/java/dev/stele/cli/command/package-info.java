// SPDX-License-Identifier: Apache-2.0
/** What several command families share. Each family has a subpackage. */
@NullMarked
package dev.stele.cli.command;

import org.jspecify.annotations.NullMarked;
