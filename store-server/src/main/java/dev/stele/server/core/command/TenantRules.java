// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.command;

import dev.stele.server.core.auth.Tenant.Quota;
import dev.stele.server.core.auth.Tenants;
import dev.stele.server.core.kind.Leases;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.view.TenantAccounts;
import dev.stele.server.core.view.View;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The limits on what tenants store. */
final class TenantRules {
  private TenantRules() {}

  /** Why {@code after}, which is not a lease, may not replace {@code before}. */
  static Optional<Refusal> putRefusal(View view, @Nullable Fact before, Fact after, String field) {
    if (!view.meta().hasTenants()) {
      return Optional.empty();
    }
    String owner = view.permissions().tenants().ownerOf(after.key());
    long growth = after.sizeBytes() - (before == null ? 0 : before.sizeBytes());
    return refusal(view, owner, Quota.FACTS, before == null ? 1 : 0, field)
        .or(() -> refusal(view, owner, Quota.BYTES, growth, field));
  }

  /** Why {@code holder} may not acquire the free lease {@code name}. */
  static Optional<Refusal> leaseRefusal(View view, String name, String holder, String field) {
    if (!view.meta().hasTenants()) {
      return Optional.empty();
    }
    String owner = view.permissions().tenants().ownerOfLease(Leases.key(name), holder);
    return refusal(view, owner, Quota.LEASES, 1, field);
  }

  private static Optional<Refusal> refusal(
      View view, @Nullable String owner, Quota quota, long growth, String field) {
    return TenantAccounts.excess(view, owner, quota, growth)
        .map(over -> new Refusal(Reason.LIMIT_REACHED, field, over.message(), over.details()));
  }

  /** A tenant can revoke its etcd leases, so they must not hold the keys of others. */
  static Optional<Refusal> bondRefusal(View view, Key key, LeaseRef lease, String field) {
    if (!view.meta().hasTenants() || !lease.name().startsWith(EtcdKeys.LEASE_PREFIX)) {
      return Optional.empty();
    }
    Tenants tenants = view.permissions().tenants();
    return view.fact(lease.key())
        .map(tenants::ownerOf)
        .filter(owner -> !owner.equals(tenants.ownerOf(key)))
        .map(
            owner ->
                Refusal.of(
                    Reason.FORBIDDEN,
                    field,
                    "lease "
                        + lease.name()
                        + " belongs to tenant "
                        + owner
                        + ", but "
                        + key
                        + " does not: use another lease"));
  }
}
