// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.auth;

import dev.stele.server.core.model.Cause;
import java.util.List;

/**
 * The identity of a caller, as the log and the permissions see it.
 *
 * @param name such as {@code spiffe://prod/client/alice}, {@code token:ci} or {@code anonymous}
 * @param credential SHA-256, in hexadecimal, of the certificate or token that authenticated the
 *     name; empty if there is none
 * @param groups additional names that grants and denials can match: {@code jwt:ISSUER/@GROUP}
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

  /** A caller that presents no credentials. */
  public static final Principal ANONYMOUS = new Principal("anonymous", Kind.ANONYMOUS, "");

  /** The store itself: it ends leases and drains, expires sessions and compacts history. */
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

  /** The name that the store records with the caller's changes. Empty for {@link #ANONYMOUS}. */
  public String keptName() {
    return kind == Kind.ANONYMOUS ? "" : name;
  }

  /** The cause of a refusal because no role of this caller allows the call. */
  public Cause permissionCause() {
    return kind == Kind.ANONYMOUS ? Cause.ANONYMOUS_CALLER : Cause.MISSING_PERMISSION;
  }

  /** The approximate heap that the principal takes. Nothing replicated may depend on it. */
  public int heapBytes() {
    int bytes = 64 + heapBytes(name) + heapBytes(credential) + heapBytes(publicKey);
    for (String group : groups) {
      bytes += heapBytes(group);
    }
    return bytes;
  }

  private static int heapBytes(String text) {
    return 48 + Character.BYTES * text.length();
  }

  /** The type of a principal. */
  public enum Kind {
    /** The store itself. No caller can be this. */
    STORE,
    /** A node of the cluster. It can lead, so it may do everything. */
    NODE,
    CLIENT,
    ANONYMOUS
  }
}
