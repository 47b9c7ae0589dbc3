// SPDX-License-Identifier: Apache-2.0
/** Selects a node, connects to it, and classifies failures. */
@NullMarked
package dev.stele.client.internal.transport;

import org.jspecify.annotations.NullMarked;
