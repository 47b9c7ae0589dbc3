// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cert;

import dev.stele.tls.CertificateName;
import dev.stele.tls.CertificateProblem;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele cert relay}. */
@Command(
    name = "relay",
    header = "Issue a relay certificate.",
    description =
        "The certificate is valid for the relay whose node.id is NAME, and for all whose id starts with NAME and a dash.",
    footer = {"  stele cert relay eu --host relays.eu.example.org"})
public final class CertRelayCommand extends CertIssueCommand {
  @Parameters(paramLabel = "NAME", description = "The relay's id, or the start of several ids.")
  private String name = "";

  @Option(
      names = "--host",
      paramLabel = "HOST",
      required = true,
      description = "A host name or IP address that clients use for the relay. May be repeated.")
  private List<String> hosts = new ArrayList<>();

  @Override
  void run(Instant now) throws CertificateProblem {
    issue(
        name,
        (authority, cluster, life) ->
            authority.node(CertificateName.relay(cluster, name), hosts, now, life));
  }
}
