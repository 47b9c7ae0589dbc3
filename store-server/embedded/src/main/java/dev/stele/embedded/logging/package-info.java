// SPDX-License-Identifier: Apache-2.0

/** Internal: connects the SLF4J inside this jar to the application's. */
@NullMarked
package dev.stele.embedded.logging;

import org.jspecify.annotations.NullMarked;
