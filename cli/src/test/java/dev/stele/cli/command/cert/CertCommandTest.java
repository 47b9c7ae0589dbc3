// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cert;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.CliRun;
import dev.stele.cli.CliRun.Result;
import dev.stele.cli.output.Json;
import dev.stele.tls.CertificateName;
import dev.stele.tls.PemFiles;
import dev.stele.tls.TlsContext;
import dev.stele.tls.TlsFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.util.Locale;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

final class CertCommandTest {
  private final CliRun cli = new CliRun();
  @TempDir private Path folder;

  private Result cert(String... arguments) {
    String[] all = new String[arguments.length + 3];
    all[0] = "cert";
    System.arraycopy(arguments, 0, all, 1, arguments.length);
    all[all.length - 2] = "--dir";
    all[all.length - 1] = folder.toString();
    return cli.run(all);
  }

  @Test
  void showsEveryCertificateOfAChain() throws Exception {
    cert("ca", "--cluster", "prod");
    cert("node", "n0", "--host", "10.0.0.1", "--host", "n0.test", "--days", "7");
    Path chain = file("chain.pem");
    Files.writeString(chain, Files.readString(file("n0.crt")) + Files.readString(file("ca.crt")));
    assertThat(cli.run("cert", "show", chain.toString()).out())
        .containsSubsequence(
            "name        spiffe://prod/node/n0",
            "hosts       n0.test, 10.0.0.1",
            "usages      serverAuth, clientAuth",
            "key         ECDSA 256",
            "days left   7.0",
            "state       VALID",
            "name        spiffe://prod\n",
            "usages      CA");
    JsonNode shown = Json.read(cli.run("cert", "show", chain.toString(), "-o", "json").out());
    assertThat(shown.get("certificates")).hasSize(2);
    assertThat(shown.at("/certificates/0/daysLeft").asDouble()).isBetween(6.9, 7.0);
    assertThat(shown.at("/certificates/0/sha256").asString())
        .isEqualTo(CertificateName.fingerprint(PemFiles.certificates(chain).get(0)));
    Result key = cli.run("cert", "show", file("n0.key").toString());
    assertThat(key.code()).isEqualTo(2);
    assertThat(key.err()).contains("n0.key contains no certificate");
  }

  @Test
  void createsNodeAndClientCertificates() throws Exception {
    assertThat(cert("ca", "--cluster", "prod").code()).isZero();
    assertThat(cert("node", "n0", "--host", "10.0.0.1", "--host", "n0.test").out())
        .contains("spiffe://prod/node/n0, until 20");
    assertThat(cert("client", "alice").code()).isZero();
    TlsContext node = TlsContext.ofNode(files("n0"), "prod", "n0", Clock.systemUTC());
    assertThat(node.warning()).isEmpty();
    TlsContext.ofClient(files("alice"));
    if (!OS.WINDOWS.isCurrentOs()) {
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file("ca.key"))))
          .isEqualTo("rw-------");
    }
    assertThat(cert("node", "n0", "--host", "10.0.0.1", "--replace").code()).isZero();
    assertThat(node.refresh()).isTrue();
  }

  @Test
  void rejectsBadInputAndDoesNotOverwriteByDefault() {
    assertThat(cert("node", "n0", "--host", "a").err()).contains("there is no file", "ca.crt");
    assertThat(cert("ca", "--cluster", "a/b").err()).contains("\"a/b\" is not a valid name");
    assertThat(cert("ca", "--cluster", "prod", "--days", "0").err()).contains("--days");
    cert("ca", "--cluster", "prod");
    assertThat(cert("ca", "--cluster", "prod").err()).contains("already exists");
    assertThat(cert("node", "n0", "--host", "1.2.3.400").err()).contains("not a valid IP address");
    assertThat(cert("client", "ca").err()).contains("reserved for the CA");
    assertThat(folder).isDirectoryNotContaining("glob:**n0*");
  }

  private Path file(String name) {
    return folder.resolve(name);
  }

  private TlsFiles files(String name) {
    return new TlsFiles(
        file("ca.crt"),
        Optional.of(file(name + ".crt")),
        Optional.of(file(name + ".key")),
        Optional.empty());
  }

  @Test
  void nameInAnotherCaseReplacesNoKey() throws Exception {
    cert("ca", "--cluster", "prod");
    cert("client", "alice");
    for (String name : new String[] {"CA", "Alice"}) {
      String owner = name.toLowerCase(Locale.ROOT);
      String key = Files.readString(file(owner + ".key"));
      for (String ending : new String[] {".key", ".crt"}) {
        // Imitates a directory that ignores case, unless this is one.
        if (!Files.exists(file(name + ending))) {
          Files.createSymbolicLink(file(name + ending), file(owner + ending));
        }
      }
      Result refused = cert("client", name, "--replace");
      assertThat(refused.code()).isEqualTo(2);
      assertThat(refused.err()).containsAnyOf("reserved for the CA", "case is ignored");
      assertThat(file(owner + ".key")).hasContent(key);
    }
  }
}
