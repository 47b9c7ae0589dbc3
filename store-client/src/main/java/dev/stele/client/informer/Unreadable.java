// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.informer;

import dev.stele.client.FactKey;

/**
 * A fact that exists but cannot be decoded or indexed, for example because a newer program wrote
 * it.
 *
 * @param key the fact's key
 * @param revision its mod revision
 * @param reason the exception, human-readable
 */
public record Unreadable(FactKey<?> key, long revision, String reason) {}
