// SPDX-License-Identifier: Apache-2.0
/**
 * Replicas: in-memory copies of facts that stay readable during an outage. Create one with {@link
 * dev.stele.client.StoreClient#replica}.
 */
@NullMarked
package dev.stele.client.replica;

import org.jspecify.annotations.NullMarked;
