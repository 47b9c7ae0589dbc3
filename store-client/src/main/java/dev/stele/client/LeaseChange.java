// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

/**
 * The result of a release or a handover.
 *
 * @param lease the released lease; after a handover, the new holder's lease
 * @param revision the revision of the change
 * @param duplicate whether an earlier attempt of the same request made the change
 */
public record LeaseChange(LeaseRef lease, long revision, boolean duplicate) {}
