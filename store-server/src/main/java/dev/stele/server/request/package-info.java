// SPDX-License-Identifier: Apache-2.0
/**
 * Serves calls independently of their protocol: routing to the leader, admission, quotas and reads.
 * All listeners of a node share one {@link dev.stele.server.request.RequestLayer}.
 */
@NullMarked
package dev.stele.server.request;

import org.jspecify.annotations.NullMarked;
