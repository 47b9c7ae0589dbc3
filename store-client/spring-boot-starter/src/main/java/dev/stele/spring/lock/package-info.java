// SPDX-License-Identifier: Apache-2.0

/** Locks for ShedLock and Spring Integration. */
@NullMarked
package dev.stele.spring.lock;

import org.jspecify.annotations.NullMarked;
