// SPDX-License-Identifier: Apache-2.0
/**
 * The platform's file rules, in the one module that all others use. Not an API: it may change in
 * any release.
 */
@NullMarked
package dev.stele.tls.internal;

import org.jspecify.annotations.NullMarked;
