// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.output.Json;
import dev.stele.client.TenantInfo;
import dev.stele.server.core.auth.Tenant.Quota;
import java.util.TreeMap;
import picocli.CommandLine.Command;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele tenant}. */
@Command(
    name = "tenant",
    header = "Manage tenants and their quotas.",
    subcommands = {TenantListCommand.class, TenantSetCommand.class, TenantDeleteCommand.class})
public final class TenantCommands {
  static ObjectNode json(TenantInfo tenant) {
    ObjectNode node = Json.object().put("name", tenant.name());
    tenant.etcdPrefixes().forEach(node.putArray("etcdPrefixes")::add);
    new TreeMap<>(tenant.usage()).forEach(node.putObject("usage")::put);
    new TreeMap<>(tenant.limits()).forEach(node.putObject("limits")::put);
    return node;
  }

  /** The usage with its limit, or for a rate only the limit. */
  static String cell(TenantInfo tenant, Quota quota) {
    Long used = tenant.usage().get(quota.word());
    Long limit = tenant.limits().get(quota.word());
    if (used == null) {
      return limit == null ? "-" : limit.toString();
    }
    return limit == null ? used.toString() : used + " of " + limit;
  }
}
