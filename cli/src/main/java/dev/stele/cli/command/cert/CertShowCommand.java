// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cert;

import dev.stele.cli.ExitCode;
import dev.stele.cli.FileArguments;
import dev.stele.cli.OutputCommand;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Printable;
import dev.stele.tls.CertificateName;
import dev.stele.tls.CertificateProblem;
import dev.stele.tls.KeyUsage;
import dev.stele.tls.PemFiles;
import dev.stele.tls.TlsContext;
import java.nio.file.Path;
import java.security.PublicKey;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECPublicKey;
import java.security.interfaces.EdECPublicKey;
import java.security.interfaces.RSAPublicKey;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele cert show}. */
@Command(
    name = "show",
    header = "Show the identity, hosts and expiry of certificates.",
    description =
        "Shows every certificate in each file. It does not check who issued them, and exits with"
            + " code 0 even if one has expired.",
    footer = {"  stele cert show n0.crt", "  stele cert show ca.crt alice.crt -o json"})
public final class CertShowCommand extends OutputCommand {

  @Parameters(
      paramLabel = "FILE",
      arity = "1..*",
      description = "A certificate or a chain; - for standard input.")
  private List<Path> files = new ArrayList<>();

  private record Found(Path file, X509Certificate certificate) {}

  @Override
  public Integer call() throws CertificateProblem {
    List<Found> all = new ArrayList<>();
    for (Path file : files) {
      Path readable = FileArguments.readable(terminal(), "FILE", file, FileArguments.SMALL_BYTES);
      PemFiles.certificates(readable).forEach(one -> all.add(new Found(file, one)));
    }
    Instant now = Instant.now();
    if (isJson()) {
      ObjectNode document = Json.object();
      ArrayNode certificates = document.putArray("certificates");
      all.forEach(found -> certificates.add(json(found, now)));
      print(document);
    } else {
      terminal()
          .out()
          .print(String.join("\n", all.stream().map(found -> text(found, now)).toList()));
    }
    return ExitCode.OK;
  }

  private static ObjectNode json(Found found, Instant now) {
    X509Certificate certificate = found.certificate();
    ObjectNode json = Json.object().put("file", found.file().toString());
    json.put("name", CertificateName.of(certificate).map(CertificateName::uri).orElse(null));
    CertificateName.hosts(certificate).forEach(json.putArray("hosts")::add);
    usages(certificate).forEach(json.putArray("usages")::add);
    return json.put("subject", certificate.getSubjectX500Principal().getName())
        .put("issuer", certificate.getIssuerX500Principal().getName())
        .put("key", key(certificate.getPublicKey()))
        .put("notBefore", certificate.getNotBefore().toInstant().toString())
        .put("notAfter", certificate.getNotAfter().toInstant().toString())
        .put("daysLeft", daysLeft(certificate, now))
        .put("state", state(certificate, now))
        .put("sha256", CertificateName.fingerprint(certificate));
  }

  private static String text(Found found, Instant now) {
    X509Certificate certificate = found.certificate();
    String unnamed = isAuthority(certificate) ? "-" : "none: Stele needs exactly one URI SAN";
    return line("file", found.file())
        + line("name", CertificateName.of(certificate).map(CertificateName::uri).orElse(unnamed))
        + line("hosts", String.join(", ", CertificateName.hosts(certificate)))
        + line("usages", String.join(", ", usages(certificate)))
        + line("subject", certificate.getSubjectX500Principal().getName())
        + line("issuer", certificate.getIssuerX500Principal().getName())
        + line("key", key(certificate.getPublicKey()))
        + line("not before", certificate.getNotBefore().toInstant())
        + line("not after", certificate.getNotAfter().toInstant())
        + line("days left", daysLeft(certificate, now))
        + line("state", state(certificate, now))
        + line("sha256", CertificateName.fingerprint(certificate));
  }

  private static String line(String label, Object value) {
    String text = Printable.of(value.toString());
    return String.format(Locale.ROOT, "%-12s%s\n", label, text.isEmpty() ? "-" : text);
  }

  private static boolean isAuthority(X509Certificate certificate) {
    return certificate.getBasicConstraints() >= 0;
  }

  private static List<String> usages(X509Certificate certificate) {
    return isAuthority(certificate)
        ? List.of("CA")
        : Arrays.stream(KeyUsage.values())
            .filter(usage -> usage.isAllowedBy(certificate))
            .map(KeyUsage::toString)
            .toList();
  }

  private static String key(PublicKey key) {
    if (key instanceof RSAPublicKey rsa) {
      return "RSA " + rsa.getModulus().bitLength();
    }
    if (key instanceof ECPublicKey ec) {
      return "ECDSA " + ec.getParams().getCurve().getField().getFieldSize();
    }
    return key instanceof EdECPublicKey edwards
        ? edwards.getParams().getName()
        : key.getAlgorithm();
  }

  /** To two decimal places; negative after the expiry. */
  private static double daysLeft(X509Certificate certificate, Instant now) {
    long seconds = Duration.between(now, certificate.getNotAfter().toInstant()).toSeconds();
    return Math.round(seconds * 100.0 / Duration.ofDays(1).toSeconds()) / 100.0;
  }

  private static String state(X509Certificate certificate, Instant now) {
    if (now.isAfter(certificate.getNotAfter().toInstant())) {
      return "EXPIRED";
    }
    if (now.isBefore(certificate.getNotBefore().toInstant())) {
      return "NOT_YET_VALID";
    }
    return TlsContext.expiresSoon(certificate, now) ? "EXPIRES_SOON" : "VALID";
  }
}
