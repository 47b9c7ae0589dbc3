// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import java.io.Serial;
import java.security.cert.CertificateException;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * A problem with a certificate or a key, described in one sentence for the person who can fix it.
 */
public final class CertificateProblem extends CertificateException {
  /** The JDK prefixes the message with the alert's name, in parentheses. */
  private static final Pattern ALERT = Pattern.compile("Received fatal alert: (\\w+)");

  private static final String CERTIFICATE_ALERT = ".*certificate.*|unknown_ca";

  /** Alerts that occur only during a handshake, so the peer has not read a request. */
  private static final Pattern HANDSHAKE_ALERT =
      Pattern.compile(
          CERTIFICATE_ALERT
              + "|access_denied|handshake_failure|decrypt_error"
              + "|protocol_version|insufficient_security|no_application_protocol"
              + "|unrecognized_name|missing_extension");

  /** The error messages of Netty and the JDK for a plaintext response. */
  private static final Pattern NO_RECORD =
      Pattern.compile("not an SSL/TLS record|(?i:unrecognized) (SSL message|record version)");

  private static final String WITHOUT_TLS = "answers without TLS";
  private static final String REFUSED = "the other side ended the handshake with ";
  private static final int CAUSES_MAX = 20;

  @Serial private static final long serialVersionUID = 1L;

  public CertificateProblem(String message) {
    super(message);
  }

  public CertificateProblem(String message, Throwable cause) {
    super(message, cause);
  }

  /** Why a handshake failed, human-readable; empty if {@code failure} is unrelated to TLS. */
  public static Optional<String> explain(@Nullable Throwable failure) {
    Optional<CertificateProblem> problem = behind(failure);
    if (problem.isPresent()) {
      return problem.map(Throwable::getMessage);
    }
    int depth = 0;
    for (Throwable at = failure; at != null && depth < CAUSES_MAX; at = at.getCause()) {
      if (at instanceof SSLException tls) {
        String message = String.valueOf(tls.getMessage());
        Matcher alert = ALERT.matcher(message);
        if (alert.find() && HANDSHAKE_ALERT.matcher(alert.group(1)).matches()) {
          String meaning =
              alert.group(1).matches(CERTIFICATE_ALERT)
                  ? ": certificate authentication failed"
                  : "";
          return Optional.of(
              REFUSED + "\"" + alert.group(1) + "\"" + meaning + "; its log says why");
        }
        return Optional.of(
            NO_RECORD.matcher(message).find() ? WITHOUT_TLS : "TLS failed: " + message);
      }
      depth++;
    }
    return Optional.empty();
  }

  /** Whether the handshake failed, and will fail again until a certificate or setting changes. */
  public static boolean isLasting(@Nullable Throwable failure) {
    return behind(failure).isPresent()
        || explain(failure)
            .filter(why -> why.equals(WITHOUT_TLS) || why.startsWith(REFUSED))
            .isPresent();
  }

  /** The certificate problem among the causes of {@code failure}, if any. */
  public static Optional<CertificateProblem> behind(@Nullable Throwable failure) {
    int depth = 0;
    for (Throwable at = failure; at != null && depth < CAUSES_MAX; at = at.getCause()) {
      if (at instanceof CertificateProblem problem) {
        return Optional.of(problem);
      }
      depth++;
    }
    return Optional.empty();
  }
}
