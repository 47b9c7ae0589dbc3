// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.lease;

import dev.stele.client.LeaseRef;

/**
 * A lease granted by an acquisition or another request.
 *
 * @param lease its name and fencing token
 * @param ttlMillis how long it lives without a renewal
 * @param duplicate whether an earlier attempt acquired it
 * @param sinceNanos a time before it was acquired
 */
public record Grant(LeaseRef lease, long ttlMillis, boolean duplicate, long sinceNanos) {}
