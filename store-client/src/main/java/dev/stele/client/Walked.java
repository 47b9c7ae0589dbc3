// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

/**
 * The result of iterating over all pages of a list.
 *
 * @param revision the revision of all facts
 * @param count the number of facts visited
 */
public record Walked(long revision, long count) {}
