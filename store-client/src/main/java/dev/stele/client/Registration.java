// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.internal.check.Names;
import dev.stele.client.kind.Endpoint;
import dev.stele.client.kind.Member;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * A member's registration request. Immutable. The server validates names, addresses and ranges, and
 * names the invalid field.
 *
 * <p>If you supply the incarnation, a higher number replaces the current incarnation, and a lower
 * one fails with FENCED. So does the same number, unless the member is lost. Once a member has used
 * numbers above the store's revision, it must keep supplying its own.
 *
 * @param name without the kind, for example {@code rack1/node7}
 * @param member its address, health, capacity and labels; with incarnation 0 the store chooses one
 *     that is greater than all that it assigned before
 * @param ttl how long the registration lives without a renewal; 500 ms to 24 h, in whole
 *     milliseconds
 * @param endpoints the addresses of its services, at most 64
 */
public record Registration(
    String name, Member member, Duration ttl, List<RegisteredEndpoint> endpoints) {
  /** The default TTL. */
  public static final Duration DEFAULT_TTL = Duration.ofSeconds(10);

  /**
   * Checks the TTL and copies the list.
   *
   * @throws IllegalArgumentException if the TTL is negative or longer than {@link
   *     LeaseOptions#MAX_DURATION}
   */
  public Registration {
    Names.text("name", name);
    Objects.requireNonNull(member, "member");
    ttl = LeaseOptions.ttl(ttl).ttl();
    endpoints = List.copyOf(endpoints);
  }

  /** A healthy member at {@code address}, whose incarnation the store chooses. */
  public static Registration of(String name, String address) {
    return new Registration(name, Member.of(address, 0), DEFAULT_TTL, List.of());
  }

  /** Returns a copy with this member data. */
  public Registration withMember(Member other) {
    return new Registration(name, other, ttl, endpoints);
  }

  /** Returns a copy with this TTL. */
  public Registration withTtl(Duration other) {
    return new Registration(name, member, other, endpoints);
  }

  /** Returns a copy with an additional endpoint, whose instance is named after the member. */
  public Registration withEndpoint(Endpoint endpoint) {
    return withEndpoint("", endpoint);
  }

  /** Returns a copy with an additional endpoint under this instance name. */
  public Registration withEndpoint(String instance, Endpoint endpoint) {
    List<RegisteredEndpoint> more = new ArrayList<>(endpoints);
    more.add(new RegisteredEndpoint(instance, endpoint));
    return new Registration(name, member, ttl, more);
  }
}
