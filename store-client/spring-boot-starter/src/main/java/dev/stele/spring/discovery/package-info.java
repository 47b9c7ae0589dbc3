// SPDX-License-Identifier: Apache-2.0

/** Spring Cloud service discovery and registration. */
@NullMarked
package dev.stele.spring.discovery;

import org.jspecify.annotations.NullMarked;
