// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cert;

import static dev.stele.cli.command.cert.CertCommand.life;

import dev.stele.tls.CertificateName;
import dev.stele.tls.CertificateProblem;
import java.time.Instant;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code stele cert client}. */
@Command(
    name = "client",
    header = "Issue a client certificate.",
    footer = "  stele cert client alice")
public final class CertClientCommand extends CertIssueCommand {
  @Parameters(paramLabel = "NAME", description = "The name of a user or program.")
  private String name = "";

  @Override
  void run(Instant now) throws CertificateProblem {
    issue(
        name,
        (authority, cluster, life) ->
            authority.client(CertificateName.client(cluster, name), now, life));
  }
}
