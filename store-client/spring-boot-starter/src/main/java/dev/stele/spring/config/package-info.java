// SPDX-License-Identifier: Apache-2.0

/** Imports configuration with {@code spring.config.import=stele:NAME}. */
@NullMarked
package dev.stele.spring.config;

import org.jspecify.annotations.NullMarked;
