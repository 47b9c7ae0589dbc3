// SPDX-License-Identifier: Apache-2.0
/** Shared with the server. Not an API: it may change in any release. */
@NullMarked
package dev.stele.snapshot.internal;

import org.jspecify.annotations.NullMarked;
