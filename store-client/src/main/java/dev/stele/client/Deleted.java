// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

/**
 * The result of a delete.
 *
 * @param revision the store's revision after the delete; not incremented if nothing was deleted
 * @param count the number of deleted facts
 * @param duplicate whether an earlier attempt of the same request performed the delete
 * @param info the node that responded
 */
public record Deleted(long revision, long count, boolean duplicate, ResponseInfo info) {}
