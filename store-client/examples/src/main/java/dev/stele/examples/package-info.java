// SPDX-License-Identifier: Apache-2.0
/** Example programs. Each is one file, and its class comment explains the design. */
@NullMarked
package dev.stele.examples;

import org.jspecify.annotations.NullMarked;
