// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cert;

import static dev.stele.cli.command.cert.CertCommand.AUTHORITY;
import static dev.stele.cli.command.cert.CertCommand.life;

import dev.stele.tls.CertificateIssuer;
import dev.stele.tls.CertificateIssuer.Issued;
import dev.stele.tls.CertificateProblem;
import java.time.Duration;
import picocli.CommandLine.Option;

/** The base class of the commands that issue node and client certificates. */
abstract class CertIssueCommand extends CertSubcommand {
  @Option(names = "--days", paramLabel = "N", description = "Days until it expires (default: 365).")
  private int days = 365;

  @Option(
      names = "--replace",
      description =
          "Renew the certificate by replacing its files. Nodes and clients reload them"
              + " automatically.")
  private boolean replace;

  final void issue(String name, Issuance maker) throws CertificateProblem {
    CertificateIssuer authority = authority();
    if (name.equals(AUTHORITY)) {
      throw new IllegalArgumentException("this name is reserved for the CA's files");
    }
    Issued made = maker.make(authority, authority.cluster().orElseThrow(), life(days));
    write(name, made.certificate(), made.key(), replace);
  }

  /** Makes the certificate. */
  interface Issuance {
    Issued make(CertificateIssuer authority, String cluster, Duration life);
  }
}
