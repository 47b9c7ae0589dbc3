// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.ExitCode;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table;
import dev.stele.client.StoreClient;
import dev.stele.client.TenantInfo;
import dev.stele.server.core.auth.Tenant.Quota;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele tenant list}. */
@Command(
    name = "list",
    header = "List the tenants with their usage and quotas.",
    description =
        "A caller that may not read the cluster sees only the tenants that its rules name.",
    footer = {"  stele tenant list", "  stele tenant list -o json"})
public final class TenantListCommand extends AuthSubcommand {
  @Override
  int work(StoreClient client) throws Exception {
    List<TenantInfo> tenants = await(client.cluster().tenants());
    if (isJson()) {
      ObjectNode document = Json.object();
      tenants.stream().map(TenantCommands::json).forEach(document.putArray("tenants")::add);
      print(document);
      return ExitCode.OK;
    }
    Table table =
        new Table("TENANT", "FACTS", "BYTES", "LEASES", "WRITES/S", "BYTES/S", "ETCD PREFIXES");
    for (TenantInfo tenant : tenants) {
      List<String> cells = new ArrayList<>(List.of(tenant.name()));
      Stream.of(Quota.values()).forEach(quota -> cells.add(TenantCommands.cell(tenant, quota)));
      cells.add(tenant.etcdPrefixes().isEmpty() ? "-" : String.join(" ", tenant.etcdPrefixes()));
      table.row(cells.toArray());
    }
    terminal().out().print(table.text());
    return ExitCode.OK;
  }
}
