// SPDX-License-Identifier: Apache-2.0
/** How the controller kit retries its own background steps and calls application code. */
@NullMarked
package dev.stele.client.internal.background;

import org.jspecify.annotations.NullMarked;
