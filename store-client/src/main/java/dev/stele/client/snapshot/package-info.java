// SPDX-License-Identifier: Apache-2.0
/** Portable snapshots of a running store. */
@NullMarked
package dev.stele.client.snapshot;

import org.jspecify.annotations.NullMarked;
