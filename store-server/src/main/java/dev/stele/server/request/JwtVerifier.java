// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import com.nimbusds.jose.JOSEException;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.JWSHeader;
import com.nimbusds.jose.crypto.ECDSAVerifier;
import com.nimbusds.jose.crypto.RSASSAVerifier;
import com.nimbusds.jose.jwk.Curve;
import com.nimbusds.jose.jwk.ECKey;
import com.nimbusds.jose.jwk.JWK;
import com.nimbusds.jose.jwk.KeyOperation;
import com.nimbusds.jose.jwk.KeyUse;
import com.nimbusds.jose.jwk.RSAKey;
import com.nimbusds.jose.util.JSONObjectUtils;
import com.nimbusds.jwt.JWTClaimsSet;
import com.nimbusds.jwt.SignedJWT;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Permissions.JwtIssuer;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Limits;
import dev.stele.server.port.Caller;
import dev.stele.server.port.Caller.Kind;
import dev.stele.tls.AccessToken;
import java.text.ParseException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/**
 * Verifies a JWT and identifies its caller. The issuer must exist as a fact, which also holds the
 * keys: nodes fetch nothing. Only signatures that outsiders can't create are accepted, so a shared
 * secret is not a valid key. The failure reasons are for the node's log, and contain no part of the
 * JWT except names.
 */
public final class JwtVerifier {
  /** The maximum time from issue to expiry: a day, and an hour for issuers that backdate tokens. */
  public static final Duration LIFETIME_MAX = Duration.ofHours(25);

  /** The allowed clock skew between issuer and node. */
  public static final Duration LEEWAY = Duration.ofSeconds(60);

  private static final String NO_TIMES = "lacks the 'iat' or 'exp' claim";

  private static final int RSA_MIN_BITS = 2_048;
  private static final int SHOWN_MAX_CHARS = 200;

  /** The members of a JWK that hold a secret, for all registered key types. */
  private static final List<String> PRIVATE_MEMBERS =
      List.of("d", "p", "q", "dp", "dq", "qi", "oth", "k", "priv");

  private JwtVerifier() {}

  /**
   * Why {@code text} can't be in the key set of an issuer. Empty if it can. A key of an unsupported
   * type can, and is skipped (RFC 7517, 5).
   */
  public static Optional<String> keyViolation(String text) {
    try {
      Map<String, Object> members = members(text);
      if (PRIVATE_MEMBERS.stream().anyMatch(name -> members.get(name) != null)) {
        return Optional.of("contains a private key, which only the issuer may know: rotate it");
      }
      // Not skipped, because nodes of earlier releases would verify JWTs with it.
      if (unsupportedType(members).isEmpty()
          && JWK.parse(members) instanceof RSAKey rsa
          && rsa.size() < RSA_MIN_BITS) {
        return Optional.of("has an RSA key of fewer than " + RSA_MIN_BITS + " bits: leave it out");
      }
      return Optional.empty();
    } catch (ParseException | RuntimeException e) {
      return Optional.of("is not a JSON Web Key (JWK)");
    }
  }

  /** The parser returns null for the text "null". */
  private static Map<String, Object> members(String key) throws ParseException {
    return Objects.requireNonNullElse(JSONObjectUtils.parse(key), Map.of());
  }

  private static Optional<String> unsupportedType(Map<String, Object> key) throws ParseException {
    if (!(key.get("kty") instanceof String type)) {
      throw new ParseException("no key type", 0);
    }
    Object curve = key.get("crv");
    return type.equals("RSA") || (type.equals("EC") && Curve.P_256.getName().equals(curve))
        ? Optional.empty()
        : Optional.of(
            "has the type "
                + shown(curve == null ? type : type + " on " + curve)
                + " instead of RSA, or EC on P-256");
  }

  /**
   * The type or metadata of the valid key {@code text} that prevents it from verifying JWTs. Empty
   * if there is none. Key sets often include encryption keys, so one such key is not an error.
   */
  public static Optional<String> restriction(String text) {
    try {
      Map<String, Object> members = members(text);
      Optional<String> type = unsupportedType(members);
      return type.isPresent() ? type : restriction(JWK.parse(members));
    } catch (ParseException | RuntimeException e) {
      return Optional.of("is not a JWK");
    }
  }

  private static Optional<String> restriction(JWK key) {
    if (key.getKeyUse() != null && !key.getKeyUse().equals(KeyUse.SIGNATURE)) {
      return Optional.of("has 'use' " + shown(key.getKeyUse()) + " instead of sig");
    }
    if (key.getKeyOperations() != null && !key.getKeyOperations().contains(KeyOperation.VERIFY)) {
      return Optional.of("has 'key_ops' without verify");
    }
    JWSAlgorithm supported = key instanceof ECKey ? JWSAlgorithm.ES256 : JWSAlgorithm.RS256;
    if (key.getAlgorithm() != null && !key.getAlgorithm().equals(supported)) {
      return Optional.of("has 'alg' " + shown(key.getAlgorithm()) + " instead of " + supported);
    }
    return key.getKeyRevocation() == null ? Optional.empty() : Optional.of("is 'revoked'");
  }

  /** Why {@code now} is not between the key's own {@code nbf} and {@code exp}. */
  private static Optional<String> outOfForce(JWK key, Instant now) {
    if (key.getNotBeforeTime() != null
        && now.isBefore(key.getNotBeforeTime().toInstant().minus(LEEWAY))) {
      return Optional.of("is not valid before " + key.getNotBeforeTime().toInstant());
    }
    return now.toEpochMilli() < expiry(key)
        ? Optional.empty()
        : Optional.of("expired at " + key.getExpirationTime().toInstant());
  }

  private static long expiry(JWK key) {
    return key.getExpirationTime() == null
        ? Long.MAX_VALUE
        : key.getExpirationTime().toInstant().plus(LEEWAY).toEpochMilli();
  }

  public static Verdict verify(AccessToken token, Permissions permissions, Instant now) {
    SignedJWT jwt;
    JWTClaimsSet claims;
    try {
      jwt = SignedJWT.parse(token.text());
      claims = jwt.getJWTClaimsSet();
    } catch (ParseException | RuntimeException e) {
      // The parser also throws unchecked exceptions, such as for the JSON value null.
      return new Invalid(
          "the token has two dots but is not a signed JWT", "", !permissions.ignoresJwts());
    }
    JWSAlgorithm algorithm = jwt.getHeader().getAlgorithm();
    if (!algorithm.equals(JWSAlgorithm.ES256) && !algorithm.equals(JWSAlgorithm.RS256)) {
      return new Invalid(
          "a JWT is signed with " + shown(algorithm) + ", not with ES256 or RS256",
          "",
          !permissions.ignoresJwts());
    }
    Optional<JwtIssuer> issuer = permissions.issuer(String.valueOf(claims.getIssuer()));
    if (issuer.isEmpty()) {
      return new Invalid("a JWT has the unknown issuer '" + shown(claims.getIssuer()) + "'");
    }
    String name = issuer.get().name();
    String why = "a JWT is signed with none of the keys of issuer " + name;
    for (String text : issuer.get().keys()) {
      Optional<JWK> key = signer(text, jwt);
      if (key.isPresent()) {
        Optional<String> unfit = restriction(key.get()).or(() -> outOfForce(key.get(), now));
        if (unfit.isEmpty()) {
          return named(token, issuer.get(), claims, now, expiry(key.get()));
        }
        why = "a JWT is signed with a key of issuer " + name + " that " + unfit.get();
      }
    }
    return new Invalid(why, name);
  }

  /** The key {@code text}, if {@code jwt} is signed with it. */
  private static Optional<JWK> signer(String text, SignedJWT jwt) {
    try {
      Map<String, Object> members = members(text);
      if (unsupportedType(members).isPresent()) {
        return Optional.empty();
      }
      JWK key = JWK.parse(members);
      return isSignedWith(key, jwt) ? Optional.of(key) : Optional.empty();
    } catch (ParseException | JOSEException | RuntimeException e) {
      return Optional.empty();
    }
  }

  private static boolean isSignedWith(JWK key, SignedJWT jwt) throws JOSEException {
    JWSHeader header = jwt.getHeader();
    boolean isOther =
        header.getKeyID() != null
            && key.getKeyID() != null
            && !header.getKeyID().equals(key.getKeyID());
    if (isOther) {
      return false;
    }
    if (header.getAlgorithm().equals(JWSAlgorithm.ES256)) {
      return key instanceof ECKey ec && jwt.verify(new ECDSAVerifier(ec));
    }
    return key instanceof RSAKey rsa && jwt.verify(new RSASSAVerifier(rsa));
  }

  private static Verdict named(
      AccessToken token,
      JwtIssuer issuer,
      JWTClaimsSet claims,
      Instant now,
      long keyExpiresAtMillis) {
    String prefix = Principal.JWT + issuer.name() + "/";
    String name = prefix + claims.getSubject();
    // A subject that begins like a group name could impersonate that group.
    if (claims.getSubject() == null || !isName(name) || claims.getSubject().startsWith("@")) {
      return new Invalid(
          "a JWT of issuer " + issuer.name() + " has no valid name in 'sub'", issuer.name());
    }
    if (!claims.getAudience().contains(issuer.audience())) {
      return new Invalid(
          "the JWT of "
              + name
              + " is for "
              + shown(claims.getAudience())
              + ", not for '"
              + issuer.audience()
              + "'",
          name);
    }
    Optional<String> wrongTime = wrongTime(claims, now);
    if (wrongTime.isPresent()) {
      return new Invalid("the JWT of " + name + " " + wrongTime.get(), name, true);
    }
    Optional<List<String>> groups = groups(issuer, claims);
    if (groups.isEmpty()) {
      return new Invalid(
          String.format(
              Locale.ROOT,
              "the JWT of %s has no list of at most %d texts and %d bytes in '%s'",
              name,
              Limits.CALLER_MAX_GROUPS,
              Limits.CALLER_GROUPS_MAX_BYTES,
              issuer.groupsClaim()),
          name);
    }
    long issuedAtMillis = claims.getIssueTime().toInstant().toEpochMilli();
    return new Valid(
        new Caller(name, Kind.CLIENT, token.sha256(), groups.get(), issuedAtMillis),
        Math.min(
            keyExpiresAtMillis, claims.getExpirationTime().toInstant().plus(LEEWAY).toEpochMilli()),
        String.valueOf(claims.getIssuer()),
        Optional.of(issuer));
  }

  private static boolean isName(String name) {
    return Bytes.utf8(name).length() <= Limits.CALLER_NAME_MAX_BYTES
        && name.chars().noneMatch(Character::isISOControl);
  }

  /** The names of the caller's groups; empty if the JWT's groups claim is malformed. */
  private static Optional<List<String>> groups(JwtIssuer issuer, JWTClaimsSet claims) {
    Object claim = issuer.groupsClaim().isEmpty() ? null : claims.getClaim(issuer.groupsClaim());
    if (claim == null) {
      return Optional.of(List.of());
    }
    List<?> all = claim instanceof List<?> list ? list : List.of(claim);
    List<String> names = new ArrayList<>();
    int bytes = 0;
    for (Object group : all) {
      String name = Principal.JWT + issuer.name() + "/@" + group;
      bytes += Bytes.utf8(name).length();
      names.add(name);
    }
    boolean areTexts = all.stream().allMatch(String.class::isInstance);
    return areTexts
            && names.size() <= Limits.CALLER_MAX_GROUPS
            && bytes <= Limits.CALLER_GROUPS_MAX_BYTES
        ? Optional.of(names)
        : Optional.empty();
  }

  /** Why the JWT is not valid now, as text that follows the JWT's name. */
  private static Optional<String> wrongTime(JWTClaimsSet claims, Instant now) {
    if (claims.getIssueTime() == null || claims.getExpirationTime() == null) {
      return Optional.of(NO_TIMES);
    }
    Instant issued = claims.getIssueTime().toInstant();
    Instant expires = claims.getExpirationTime().toInstant();
    if (!issued.isAfter(Instant.EPOCH)) {
      return Optional.of(NO_TIMES);
    }
    String here = ", but this node's time is " + now.truncatedTo(ChronoUnit.MINUTES);
    if (!now.isBefore(expires.plus(LEEWAY))) {
      return Optional.of("expired at " + expires + here);
    }
    Instant notBefore =
        claims.getNotBeforeTime() == null ? issued : claims.getNotBeforeTime().toInstant();
    Instant begins = notBefore.isAfter(issued) ? notBefore : issued;
    if (now.isBefore(begins.minus(LEEWAY))) {
      return Optional.of("is valid from " + begins + " on" + here);
    }
    return Duration.between(issued, expires).compareTo(LIFETIME_MAX) > 0
        ? Optional.of("is valid for more than " + LIFETIME_MAX.toHours() + " hours")
        : Optional.empty();
  }

  /** Formats untrusted text as a single line. */
  private static String shown(Object text) {
    String line = String.valueOf(text).replaceAll("\\p{Cntrl}", "?");
    return line.length() <= SHOWN_MAX_CHARS ? line : line.substring(0, SHOWN_MAX_CHARS) + "…";
  }

  /** The result of verifying a token. */
  public sealed interface Verdict {}

  /**
   * @param expiresAtMillis since 1970; {@link Long#MAX_VALUE} for never
   * @param iss the JWT's {@code iss} claim; empty for other tokens
   * @param issuer the issuer whose keys verified the JWT
   */
  public record Valid(Caller caller, long expiresAtMillis, String iss, Optional<JwtIssuer> issuer)
      implements Verdict {}

  /**
   * @param why for the node's log
   * @param whose the caller or issuer that the token belongs to; empty if that is not known
   * @param isFinal whether no issuer could make it valid, so that its rejection needs no quorum
   *     check
   */
  public record Invalid(String why, String whose, boolean isFinal) implements Verdict {
    public Invalid(String why, String whose) {
      this(why, whose, false);
    }

    public Invalid(String why) {
      this(why, "");
    }
  }
}
