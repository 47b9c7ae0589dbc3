// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command;

import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.Terminal;
import dev.stele.tls.CertificateIssuer;
import dev.stele.tls.CertificateIssuer.Issued;
import dev.stele.tls.CertificateName;
import dev.stele.tls.CertificateProblem;
import dev.stele.tls.PemFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele cert}. */
@Command(
    name = "cert",
    header = "Issue and inspect the certificates of a cluster's nodes and clients.",
    description = {
      "Each command writes NAME.crt and NAME.key. You can use any other CA instead:"
          + " a certificate needs exactly one URI SAN, spiffe://CLUSTER/node/ID or"
          + " spiffe://CLUSTER/client/NAME.",
      "Anyone who has ca.key can impersonate any caller. Keep it off the nodes."
    },
    synopsisSubcommandLabel = "COMMAND")
public final class CertCommand {
  private static final String AUTHORITY = "ca";

  /** What the commands have in common. */
  private abstract static class Part implements Callable<Integer> {
    private final Terminal terminal;

    @Option(
        names = "--dir",
        paramLabel = "DIR",
        description =
            "The directory for the files, including ca.crt and ca.key (default: the"
                + " current one).")
    private Path folder = Path.of("");

    Part(Terminal terminal) {
      this.terminal = terminal;
    }

    @Override
    public final Integer call() throws CertificateProblem {
      try {
        run(Instant.now());
        return ExitCode.OK;
      } catch (IllegalArgumentException name) {
        throw CliException.badInput("NAME", String.valueOf(name.getMessage()));
      }
    }

    abstract void run(Instant now) throws CertificateProblem;

    final CertificateIssuer authority() throws CertificateProblem {
      return CertificateIssuer.read(file(AUTHORITY, ".crt"), file(AUTHORITY, ".key"));
    }

    private Path file(String name, String ending) {
      return folder.resolve(name + ending);
    }

    final void write(String name, X509Certificate certificate, PrivateKey key, boolean replace) {
      Path keyFile = file(name, ".key");
      Path certificateFile = file(name, ".crt");
      try {
        if (!replace && Files.exists(certificateFile)) {
          throw CliException.badInput("NAME", certificateFile + " already exists");
        }
        PemFiles.write(keyFile, key, replace);
        PemFiles.write(certificateFile, List.of(certificate), replace);
      } catch (IOException failure) {
        throw CliException.file(keyFile, failure);
      }
      terminal
          .out()
          .printf(
              Locale.ROOT,
              "%s and %s: %s, until %s%n",
              certificateFile,
              keyFile,
              CertificateName.of(certificate).orElseThrow(),
              certificate.getNotAfter().toInstant());
    }
  }

  /** {@code stele cert ca}. */
  @Command(
      name = AUTHORITY,
      header = "Create the CA that signs the other certificates.",
      footerHeading = "%nExamples:%n",
      footer = "  stele cert ca --cluster prod")
  public static final class CertAuthorityCommand extends Part {
    @Option(
        names = "--cluster",
        paramLabel = "NAME",
        required = true,
        description = "The cluster's name, as in cluster.name.")
    private String cluster = "";

    @Option(
        names = "--days",
        paramLabel = "N",
        description = "Days until it expires (default: 3650).")
    private int days = 3650;

    /** For this terminal. */
    public CertAuthorityCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    void run(Instant now) {
      CertificateIssuer made = CertificateIssuer.create(cluster, now, life(days));
      write(AUTHORITY, made.certificate(), made.key(), false);
    }
  }

  /** What nodes and clients have in common. */
  private abstract static class IssueCommand extends Part {
    @Option(
        names = "--days",
        paramLabel = "N",
        description = "Days until it expires (default: 365).")
    private int days = 365;

    @Option(
        names = "--replace",
        description =
            "Renew the certificate by replacing its files. Nodes and clients reload them"
                + " automatically.")
    private boolean replace;

    IssueCommand(Terminal terminal) {
      super(terminal);
    }

    final void issue(String name, Maker maker) throws CertificateProblem {
      CertificateIssuer authority = authority();
      if (name.equals(AUTHORITY)) {
        throw new IllegalArgumentException("this name is reserved for the CA's files");
      }
      Issued made = maker.make(authority, authority.cluster().orElseThrow(), life(days));
      write(name, made.certificate(), made.key(), replace);
    }

    /** Makes the certificate. */
    interface Maker {
      Issued make(CertificateIssuer authority, String cluster, Duration life);
    }
  }

  /** {@code stele cert node}. */
  @Command(
      name = "node",
      header = "Issue a node certificate.",
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele cert node n0 --host 10.0.0.1",
        "  stele cert node n0 --host n0.example.org --host 10.0.0.1 --replace"
      })
  public static final class CertNodeCommand extends IssueCommand {
    @Parameters(paramLabel = "ID", description = "The node's id, as in node.id.")
    private String id = "";

    @Option(
        names = "--host",
        paramLabel = "HOST",
        required = true,
        description = "A host name or IP address that clients use for the node. May be repeated.")
    private List<String> hosts = new ArrayList<>();

    /** For this terminal. */
    public CertNodeCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    void run(Instant now) throws CertificateProblem {
      issue(
          id,
          (authority, cluster, life) ->
              authority.node(CertificateName.node(cluster, id), hosts, now, life));
    }
  }

  /** {@code stele cert client}. */
  @Command(
      name = "client",
      header = "Issue a client certificate.",
      footerHeading = "%nExamples:%n",
      footer = "  stele cert client alice")
  public static final class CertClientCommand extends IssueCommand {
    @Parameters(paramLabel = "NAME", description = "The name of a user or program.")
    private String name = "";

    /** For this terminal. */
    public CertClientCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    void run(Instant now) throws CertificateProblem {
      issue(
          name,
          (authority, cluster, life) ->
              authority.client(CertificateName.client(cluster, name), now, life));
    }
  }

  private static Duration life(int days) {
    if (days < 1 || days > 36_500) {
      throw CliException.badInput("--days", "must be between 1 and 36500, but is " + days);
    }
    return Duration.ofDays(days);
  }
}
