// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.view;

import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Tenant;
import dev.stele.server.core.auth.Tenants;
import dev.stele.server.core.kind.Leases;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Key;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The end of a lease deletes its keys, so one tenant's lease must not hold the keys of another.
 * Sessions store the messages, so their texts are rules.
 */
public final class TenantLeases {
  private TenantLeases() {}

  /**
   * Why {@code key} does not belong on {@code lease}. Empty unless that is a tenant's etcd lease.
   */
  public static Optional<String> foreignKey(View view, Key key, String lease) {
    if (!view.meta().hasTenants() || !lease.startsWith(EtcdKeys.LEASE_PREFIX)) {
      return Optional.empty();
    }
    Tenants tenants = view.permissions().tenants();
    return view.fact(Leases.key(lease))
        .map(tenants::ownerOf)
        .filter(owner -> !owner.equals(tenants.ownerOf(key)))
        .map(owner ->
            "lease "
                + lease
                + " belongs to tenant "
                + owner
                + ", but "
                + key
                + " does not: use another lease");
  }

  /**
   * Why a tenant may not get the prefixes in {@code definition}. Empty for any other permission.
   */
  public static Optional<String> foreignLease(View view, Fact definition) {
    String name = Tenants.definedBy(definition.key());
    if (name == null || view.meta().featureLevel() < FeatureLevels.TENANT_LEASES) {
      return Optional.empty();
    }
    Permissions before = view.permissions();
    List<String> added = new ArrayList<>(prefixes(before.after(definition), name));
    added.removeAll(prefixes(before, name));
    List<String> found = new ArrayList<>(1);
    for (int i = 0; i < added.size() && found.isEmpty(); i++) {
      String prefix = added.get(i);
      view.scanFacts(
          Tenants.keysOf(prefix),
          row -> {
            if (row instanceof Fact fact) {
              fact.lease()
                  .flatMap(lease -> view.fact(lease.key()))
                  .flatMap(lease -> foreignLease(before.tenants(), name, prefix, lease))
                  .ifPresent(found::add);
            }
            return found.isEmpty();
          });
    }
    return found.stream().findFirst();
  }

  private static Optional<String> foreignLease(
      Tenants tenants, String tenant, String prefix, Fact lease) {
    // A deleted tenant can be created again, and then has its leases back.
    return Optional.ofNullable(Tenants.namedBy(lease.key(), Leases.record(lease).holder()))
        .or(() -> Optional.ofNullable(tenants.ownerOf(lease.key())))
        .filter(owner -> !owner.equals(tenant))
        .map(owner ->
            "a key under "
                + prefix
                + " is attached to lease "
                + lease.key().name()
                + " of tenant "
                + owner
                + ", whose end would delete it: revoke the lease, or put its keys again without it");
  }

  private static List<String> prefixes(Permissions permissions, String tenant) {
    return permissions.tenants().byName().get(tenant).map(Tenant::etcdPrefixes).orElse(List.of());
  }
}
