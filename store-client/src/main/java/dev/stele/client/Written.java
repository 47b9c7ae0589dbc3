// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

/**
 * The result of a put.
 *
 * @param revision the revision of this put, which is now the fact's mod revision
 * @param createRevision the revision of the put that created the fact; equal to {@code revision} if
 *     this one did
 * @param version 1 if this put created the fact; otherwise the previous version plus one
 * @param duplicate whether an earlier attempt of the same request wrote it
 * @param info the node that responded
 */
public record Written(
    long revision, long createRevision, long version, boolean duplicate, ResponseInfo info) {}
