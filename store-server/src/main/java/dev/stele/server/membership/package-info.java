// SPDX-License-Identifier: Apache-2.0
/**
 * The questions that nodes ask each other about their membership, and their encoding in {@code
 * Peer.Belonging}. The answers decide whether a node founds a cluster or gives up its data.
 */
@NullMarked
package dev.stele.server.membership;

import org.jspecify.annotations.NullMarked;
