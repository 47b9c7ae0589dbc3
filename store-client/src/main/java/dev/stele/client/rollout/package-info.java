// SPDX-License-Identifier: Apache-2.0
/**
 * Live configuration, which running processes apply atomically. {@link
 * dev.stele.client.StoreClient#config} follows one document, and {@link
 * dev.stele.client.StoreClient#rollouts} delivers one ring by ring.
 */
@NullMarked
package dev.stele.client.rollout;

import org.jspecify.annotations.NullMarked;
