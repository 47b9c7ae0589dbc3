// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.auth;

import java.util.List;

/**
 * Who asks for something, as the log and the permissions know it.
 *
 * @param name such as {@code spiffe://prod/client/alice}, {@code token:ci} or {@code anonymous}
 * @param credential SHA-256, in hexadecimal, of the certificate or the token that proved the name;
 *     empty if nothing did
 * @param groups further names, by which grants and denials may call it: {@code jwt:ISSUER/@GROUP}
 * @param issuedAtMillis when its JWT was issued, since 1970; 0 without one
 * @param publicKey SHA-256, in hexadecimal, of its certificate's public key; empty without a
 *     certificate, and in log entries below feature level 4
 */
public record Principal(
    String name,
    Principal.Kind kind,
    String credential,
    List<String> groups,
    long issuedAtMillis,
    String publicKey) {
  /** Callers with a token are called {@code token:NAME}, after its fact. */
  public static final String TOKEN = "token:";

  /** Callers with a JWT are called {@code jwt:ISSUER/SUBJECT}, after the issuer's fact. */
  public static final String JWT = "jwt:";

  /** Whoever shows nothing that tells who it is. */
  public static final Principal ANONYMOUS = new Principal("anonymous", Kind.ANONYMOUS, "");

  /** The store itself: it ends leases and drains, and forgets sessions and history. */
  public static final Principal STORE = new Principal("store", Kind.STORE, "");

  /** A caller without a JWT, whose public key is not known. */
  public Principal(String name, Kind kind, String credential) {
    this(name, kind, credential, List.of(), 0);
  }

  /** A caller whose public key is not known. */
  public Principal(
      String name, Kind kind, String credential, List<String> groups, long issuedAtMillis) {
    this(name, kind, credential, groups, issuedAtMillis, "");
  }

  /** The same caller with this SHA-256 of its public key. */
  public Principal withPublicKey(String sha256) {
    return sha256.equals(publicKey)
        ? this
        : new Principal(name, kind, credential, groups, issuedAtMillis, sha256);
  }

  /** The name that the store keeps with what the caller does. Empty for {@link #ANONYMOUS}. */
  public String keptName() {
    return kind == Kind.ANONYMOUS ? "" : name;
  }

  /** What somebody is. */
  public enum Kind {
    /** The store itself. No caller can be this. */
    STORE,
    /** A node of the cluster. It can lead, so it may do everything. */
    NODE,
    CLIENT,
    ANONYMOUS
  }
}
