// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import dev.stele.tls.Authorities.Handshake;
import java.net.Socket;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.X509ExtendedTrustManager;
import org.jspecify.annotations.Nullable;

/** Adapts two checks of a certificate chain to the JDK's TLS. */
final class CheckingTrustManager extends X509ExtendedTrustManager {
  /** Checks the leaf certificate, which is the first in the chain. */
  interface Check {
    void run(X509Certificate[] chain, @Nullable Handshake handshake) throws CertificateProblem;
  }

  private final Check clients;
  private final Check servers;

  CheckingTrustManager(Check clients, Check servers) {
    this.clients = clients;
    this.servers = servers;
  }

  /** The JDK decodes names on first use, and reports some damage with unchecked exceptions. */
  private static void run(Check check, X509Certificate[] chain, @Nullable Handshake handshake)
      throws CertificateProblem {
    try {
      check.run(chain, handshake);
    } catch (RuntimeException e) {
      throw new CertificateProblem("the other side's certificate cannot be checked: " + e, e);
    }
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine)
      throws CertificateException {
    run(clients, chain, null);
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine)
      throws CertificateException {
    run(servers, chain, Handshake.of(engine));
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String type, @Nullable Socket socket)
      throws CertificateException {
    throw new CertificateProblem("connections are made by engines");
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String type, @Nullable Socket socket)
      throws CertificateException {
    run(servers, chain, socket instanceof SSLSocket secured ? Handshake.of(secured) : null);
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String type) throws CertificateException {
    throw new CertificateProblem("connections are made by engines");
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String type) throws CertificateException {
    throw new CertificateProblem("connections are made by engines");
  }

  /** Advertises no CAs: a caller has only one certificate, and presents it. */
  @Override
  public X509Certificate[] getAcceptedIssuers() {
    return new X509Certificate[0];
  }
}
