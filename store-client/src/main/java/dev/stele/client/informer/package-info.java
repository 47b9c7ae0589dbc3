// SPDX-License-Identifier: Apache-2.0
/**
 * Informers: in-memory caches of facts that follow the store, and report their revision and their
 * changes. Create one with {@link dev.stele.client.StoreClient#informer}.
 */
@NullMarked
package dev.stele.client.informer;

import org.jspecify.annotations.NullMarked;
