// SPDX-License-Identifier: Apache-2.0

/** A cluster for Spring Boot tests. Needs {@code stele-testing} and {@code spring-test}. */
@NullMarked
package dev.stele.spring.test;

import org.jspecify.annotations.NullMarked;
