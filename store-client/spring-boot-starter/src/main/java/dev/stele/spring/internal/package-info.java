// SPDX-License-Identifier: Apache-2.0

/** Shared by the starter's packages. Not a supported API. */
@NullMarked
package dev.stele.spring.internal;

import org.jspecify.annotations.NullMarked;
