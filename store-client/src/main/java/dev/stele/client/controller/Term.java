// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

import dev.stele.client.Facts;
import dev.stele.client.LeaseHandle;

/**
 * One period of leadership.
 *
 * @param lease the lease that makes this process the leader. Its {@link LeaseHandle#token token} is
 *     the revision of the acquisition, so a read at that revision or later sees all guarded writes
 *     of earlier leaders. Pass the token to other systems, so that they can reject older ones
 * @param facts guarded by the lease: once another process leads, writes are rejected
 */
public record Term(LeaseHandle lease, Facts facts) {}
