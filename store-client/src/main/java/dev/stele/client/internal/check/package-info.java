// SPDX-License-Identifier: Apache-2.0
/** Checks of arguments that the client's components share. */
@NullMarked
package dev.stele.client.internal.check;

import org.jspecify.annotations.NullMarked;
