// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.kind.Member;
import java.util.Optional;

/**
 * A member as it is stored.
 *
 * @param name without the kind
 * @param member its address, health, capacity and labels
 * @param modRevision revision of its last change
 * @param lease the lease that keeps it alive; empty if the member is lost
 */
public record MemberInfo(String name, Member member, long modRevision, Optional<LeaseRef> lease) {}
