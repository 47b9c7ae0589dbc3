// SPDX-License-Identifier: Apache-2.0
/** Claims: requests acquire and release them, and one watch per pool tracks them. */
@NullMarked
package dev.stele.client.internal.claim;

import org.jspecify.annotations.NullMarked;
