// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.List;
import java.util.Map;

/**
 * A tenant with its usage and quotas.
 *
 * @param name also the first segment of the names of its facts
 * @param etcdPrefixes the prefixes of its etcd keys
 * @param usage what it stores: {@code facts}, {@code bytes} and {@code leases}
 * @param limits its quotas on those, and on {@code writes} and {@code written-bytes} per second; a
 *     missing entry means no limit
 */
public record TenantInfo(
    String name, List<String> etcdPrefixes, Map<String, Long> usage, Map<String, Long> limits) {
  /** Copies the collections. */
  public TenantInfo {
    etcdPrefixes = List.copyOf(etcdPrefixes);
    usage = Map.copyOf(usage);
    limits = Map.copyOf(limits);
  }
}
