// SPDX-License-Identifier: Apache-2.0

/** Spring Boot auto-configuration for the client, controllers and electors. */
@NullMarked
package dev.stele.spring;

import org.jspecify.annotations.NullMarked;
