// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.member;

import dev.stele.cli.ExitCode;
import dev.stele.cli.Require;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table;
import dev.stele.client.MemberInfo;
import dev.stele.client.MemberPage;
import dev.stele.client.MemberQuery;
import dev.stele.client.StoreClient;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele member list}. */
@Command(
    name = "list",
    header = "List members, including lost ones.",
    description = {"Lists in name order, up to --limit. A member without a TOKEN is lost."},
    footer = {
      "  stele member list",
      "  stele member list rack1/ --label zone=b --label ssd",
      "  stele member list --health degraded,lost -o json"
    })
public final class MemberListCommand extends StoreCommand {
  private static final int PAGE = 1_000;

  @Parameters(
      paramLabel = "PREFIX",
      arity = "0..1",
      defaultValue = "",
      description = "A prefix of the member names (default: all).")
  private String prefix = "";

  @Mixin private MemberFilter filter = new MemberFilter();

  @Option(
      names = "--limit",
      paramLabel = "N",
      defaultValue = "100000",
      description = "The maximum number to list (default: 100000).")
  private int limit = 100_000;

  @Override
  protected int run(StoreClient client) throws Exception {
    Require.atLeast("--limit", limit, 1);
    MemberQuery query = filter.query(prefix, filter.health());
    List<MemberInfo> members = new ArrayList<>();
    String after = "";
    MemberPage page;
    do {
      int asked = Math.min(PAGE, limit - members.size());
      MemberQuery next =
          new MemberQuery(query.prefix(), query.labels(), query.health(), asked, after);
      page = await(client.members().list(next));
      members.addAll(page.members());
      after = page.last();
    } while (page.more() && members.size() < limit);
    if (isJson()) {
      ObjectNode document = Json.object().put("revision", page.revision());
      document.set("members", Json.array(members, MemberView::json));
      print(document.put("more", page.more()));
    } else {
      print(MemberView.table(members));
      String count = Table.count(members.size(), "member");
      print(count + " at revision " + page.revision() + (page.more() ? ", and more" : ""));
      if (members.isEmpty() && prefix.isEmpty()) {
        note(
            "members are your registered processes; for the cluster's nodes, run: "
                + commandLine("status"));
      }
    }
    return ExitCode.OK;
  }
}
