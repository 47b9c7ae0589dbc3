// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cert;

import static dev.stele.cli.command.cert.CertCommand.life;

import dev.stele.tls.CertificateName;
import dev.stele.tls.CertificateProblem;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele cert node}. */
@Command(
    name = "node",
    header = "Issue a node certificate.",
    footer = {
      "  stele cert node n0 --host 10.0.0.1",
      "  stele cert node n0 --host n0.example.org --host 10.0.0.1 --replace"
    })
public final class CertNodeCommand extends CertIssueCommand {
  @Parameters(paramLabel = "ID", description = "The node's id, as in node.id.")
  private String id = "";

  @Option(
      names = "--host",
      paramLabel = "HOST",
      required = true,
      description = "A host name or IP address that clients use for the node. May be repeated.")
  private List<String> hosts = new ArrayList<>();

  @Override
  void run(Instant now) throws CertificateProblem {
    issue(
        id,
        (authority, cluster, life) ->
            authority.node(CertificateName.node(cluster, id), hosts, now, life));
  }
}
