// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.auth;

import dev.stele.client.FactKey;
import dev.stele.client.kind.FactKind;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * A named set of keys with quotas. The server validates it.
 *
 * <pre>{@code
 * facts.put(Tenant.key("acme"), Tenant.unlimited().withMaxFacts(1_000).withEtcdPrefix("/acme/"));
 * }</pre>
 *
 * @param etcdPrefixes the prefixes of its etcd keys
 * @param limits its quotas, named as in {@link dev.stele.client.TenantInfo#limits}
 */
public record Tenant(List<String> etcdPrefixes, Map<String, Long> limits) {
  private static final FactKind<Tenant> KIND =
      Lines.kind(
          it -> Stream.concat(Lines.write("etcd ", it.etcdPrefixes()), Lines.write(it.limits())),
          lines -> new Tenant(Lines.read("etcd ", lines), Lines.readLimits(lines)),
          "etcd ",
          "limit ");

  public Tenant {
    etcdPrefixes = Lines.checked(etcdPrefixes);
    limits = Lines.checked(limits);
  }

  /** The key of the tenant with this name. */
  public static FactKey<Tenant> key(String name) {
    return FactKey.of(KIND, "tenant/" + name);
  }

  /** A tenant without quotas and etcd keys. */
  public static Tenant unlimited() {
    return new Tenant(List.of(), Map.of());
  }

  /** Returns a copy that also owns the etcd keys below {@code prefix}, which ends with a slash. */
  public Tenant withEtcdPrefix(String prefix) {
    return new Tenant(Lines.with(etcdPrefixes, prefix), limits);
  }

  /** Returns a copy with this maximum number of facts and etcd keys. */
  public Tenant withMaxFacts(long limit) {
    return new Tenant(etcdPrefixes, Lines.with(limits, "facts", limit));
  }

  /** Returns a copy with this maximum size of all keys and bodies. */
  public Tenant withMaxBytes(long limit) {
    return new Tenant(etcdPrefixes, Lines.with(limits, "bytes", limit));
  }

  /** Returns a copy with this maximum number of leases. */
  public Tenant withMaxLeases(long limit) {
    return new Tenant(etcdPrefixes, Lines.with(limits, "leases", limit));
  }

  /** Returns a copy with this maximum rate of write requests. */
  public Tenant withMaxWritesPerSecond(long limit) {
    return new Tenant(etcdPrefixes, Lines.with(limits, "writes", limit));
  }

  /** Returns a copy with this maximum rate of written bytes. */
  public Tenant withMaxWrittenBytesPerSecond(long limit) {
    return new Tenant(etcdPrefixes, Lines.with(limits, "written-bytes", limit));
  }
}
