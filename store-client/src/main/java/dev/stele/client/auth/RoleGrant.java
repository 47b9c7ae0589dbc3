// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.auth;

import dev.stele.client.FactKey;
import dev.stele.client.kind.FactKind;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Gives roles and quotas to callers. The server validates it, and needs a role or a quota.
 *
 * <pre>{@code
 * facts.put(RoleGrant.key("deployers"), RoleGrant.to("token:ci").withRole("deploy"));
 * }</pre>
 *
 * @param callers full identities, such as {@code spiffe://prod/client/bob} or {@code token:ci}
 * @param roles the names of their roles
 * @param limits the quotas of each caller
 */
public record RoleGrant(List<String> callers, List<String> roles, Map<String, Long> limits) {
  private static final FactKind<RoleGrant> KIND =
      Lines.kind(
          it ->
              Stream.of(
                      Lines.write("name ", it.callers()),
                      Lines.write("role ", it.roles()),
                      Lines.write(it.limits()))
                  .flatMap(lines -> lines),
          lines ->
              new RoleGrant(
                  Lines.read("name ", lines), Lines.read("role ", lines), Lines.readLimits(lines)),
          "name ",
          "role ",
          "limit ");

  public RoleGrant {
    callers = Lines.checked(callers);
    roles = Lines.checked(roles);
    limits = Lines.checked(limits);
  }

  /** The key of the grant with this name. */
  public static FactKey<RoleGrant> key(String name) {
    return FactKey.of(KIND, "grant/" + name);
  }

  /** A grant that gives these callers nothing yet. */
  public static RoleGrant to(String... callers) {
    return new RoleGrant(List.of(callers), List.of(), Map.of());
  }

  /** Returns a copy that also gives this role. */
  public RoleGrant withRole(String role) {
    return new RoleGrant(callers, Lines.with(roles, role), limits);
  }

  /** Returns a copy with this maximum rate of writes. */
  public RoleGrant withMaxWritesPerSecond(long limit) {
    return new RoleGrant(callers, roles, Lines.with(limits, "writes", limit));
  }

  /** Returns a copy with this maximum number of leases. */
  public RoleGrant withMaxLeases(long limit) {
    return new RoleGrant(callers, roles, Lines.with(limits, "leases", limit));
  }

  /** Returns a copy with this maximum number of watches on one node. */
  public RoleGrant withMaxWatches(long limit) {
    return new RoleGrant(callers, roles, Lines.with(limits, "watches", limit));
  }

  /** Returns a copy with this maximum number of connections to one node. */
  public RoleGrant withMaxConnections(long limit) {
    return new RoleGrant(callers, roles, Lines.with(limits, "connections", limit));
  }
}
