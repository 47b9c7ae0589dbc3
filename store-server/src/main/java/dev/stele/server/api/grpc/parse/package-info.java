// SPDX-License-Identifier: Apache-2.0
/**
 * Converts requests to commands and queries, and rejects requests that are invalid regardless of
 * the store's state.
 */
@NullMarked
package dev.stele.server.api.grpc.parse;

import org.jspecify.annotations.NullMarked;
