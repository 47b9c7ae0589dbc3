// SPDX-License-Identifier: Apache-2.0
/**
 * The metrics and health listener, the Diagnostics service, and the rules of {@code stele doctor}.
 */
@NullMarked
package dev.stele.server.diagnostics;

import org.jspecify.annotations.NullMarked;
