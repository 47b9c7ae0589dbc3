// SPDX-License-Identifier: Apache-2.0
/** The web console's files, and the proxy behind {@code stele console}. */
@NullMarked
package dev.stele.server.api.console;

import org.jspecify.annotations.NullMarked;
