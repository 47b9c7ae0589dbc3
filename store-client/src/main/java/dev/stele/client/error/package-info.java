// SPDX-License-Identifier: Apache-2.0
/** The client's exceptions, a sealed hierarchy. The type shows what the caller can do next. */
@NullMarked
package dev.stele.client.error;

import org.jspecify.annotations.NullMarked;
