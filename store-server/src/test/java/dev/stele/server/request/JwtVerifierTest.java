// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import static org.assertj.core.api.Assertions.assertThat;

import com.nimbusds.jose.JOSEException;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.JWSHeader;
import com.nimbusds.jose.JWSSigner;
import com.nimbusds.jose.crypto.ECDSASigner;
import com.nimbusds.jose.crypto.MACSigner;
import com.nimbusds.jose.crypto.RSASSASigner;
import com.nimbusds.jose.jwk.Curve;
import com.nimbusds.jose.jwk.ECKey;
import com.nimbusds.jose.jwk.OctetSequenceKey;
import com.nimbusds.jose.jwk.RSAKey;
import com.nimbusds.jose.jwk.gen.ECKeyGenerator;
import com.nimbusds.jose.jwk.gen.OctetSequenceKeyGenerator;
import com.nimbusds.jose.jwk.gen.RSAKeyGenerator;
import com.nimbusds.jwt.JWTClaimsSet;
import com.nimbusds.jwt.PlainJWT;
import com.nimbusds.jwt.SignedJWT;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Position;
import dev.stele.server.port.Caller;
import dev.stele.server.port.Caller.Kind;
import dev.stele.server.request.JwtVerifier.Invalid;
import dev.stele.server.request.JwtVerifier.Valid;
import dev.stele.server.request.JwtVerifier.Verdict;
import dev.stele.tls.AccessToken;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Date;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

final class JwtVerifierTest {
  private static final Instant NOW = Instant.parse("2026-01-02T03:04:05Z");

  private static ECKey ec;
  private static RSAKey rsa;
  private static Permissions permissions;

  @BeforeAll
  static void makeKeys() throws JOSEException {
    ec = new ECKeyGenerator(Curve.P_256).keyID("e1").generate();
    rsa = new RSAKeyGenerator(2_048).generate();
    permissions = issuer(ec.toPublicJWK().toJSONString(), rsa.toPublicJWK().toJSONString());
  }

  private static Permissions issuer(String... keys) {
    String body =
        "iss https://id.example\naud stele\ngroups roles\nkey " + String.join("\nkey ", keys);
    Key key = Key.of("stele-auth/issuer/corp");
    assertThat(Permissions.NONE.violation(key, Bytes.utf8(body))).isEmpty();
    return Permissions.NONE.after(
        new Fact(key, Bytes.utf8(body), 1, new Position(1, 0), 1, Optional.empty()));
  }

  /** Valid for an hour, from now on. */
  private static JWTClaimsSet.Builder claims() {
    return new JWTClaimsSet.Builder()
        .issuer("https://id.example")
        .audience(List.of("other", "stele"))
        .subject("alice")
        .issueTime(Date.from(NOW))
        .expirationTime(Date.from(NOW.plus(Duration.ofHours(1))));
  }

  private static String signed(JWTClaimsSet.Builder claims) throws JOSEException {
    return signed(new JWSHeader(JWSAlgorithm.ES256), new ECDSASigner(ec), claims);
  }

  private static String signed(JWSHeader header, JWSSigner signer, JWTClaimsSet.Builder claims)
      throws JOSEException {
    SignedJWT jwt = new SignedJWT(header, claims.build());
    jwt.sign(signer);
    return jwt.serialize();
  }

  private static Verdict verify(String jwt, Instant now) {
    return JwtVerifier.verify(AccessToken.of(jwt).orElseThrow(), permissions, now);
  }

  private static void assertBad(String jwt, String why) {
    assertThat(verify(jwt, NOW))
        .isInstanceOfSatisfying(
            Invalid.class, bad -> assertThat(bad.why()).contains(why).doesNotContain(jwt));
  }

  @Test
  void aJwtNamesItsSubjectAndGroups() throws JOSEException {
    JWTClaimsSet.Builder claims = claims().claim("roles", List.of("admins", "ops"));
    RSASSASigner signer = new RSASSASigner(rsa);
    for (String jwt :
        List.of(signed(claims), signed(new JWSHeader(JWSAlgorithm.RS256), signer, claims))) {
      Caller alice =
          new Caller(
              "jwt:corp/alice",
              Kind.CLIENT,
              AccessToken.of(jwt).orElseThrow().sha256(),
              List.of("jwt:corp/@admins", "jwt:corp/@ops"),
              NOW.toEpochMilli());
      long expires = NOW.plus(Duration.ofMinutes(61)).toEpochMilli();
      Valid valid = (Valid) verify(jwt, NOW);
      assertThat(valid.caller()).isEqualTo(alice);
      assertThat(valid.expiresAtMillis()).isEqualTo(expires);
    }
    assertThat(verify(signed(claims().claim("roles", "ops")), NOW))
        .isInstanceOfSatisfying(
            Valid.class, one -> assertThat(one.caller().groups()).containsExactly("jwt:corp/@ops"));
  }

  @Test
  void keyVerifiesOnlyItsDeclaredUse() throws JOSEException {
    String key = ec.toPublicJWK().toJSONString();
    AccessToken jwt = AccessToken.of(signed(claims())).orElseThrow();
    long hourAgo = NOW.getEpochSecond() - 3_600;
    Map.of(
            "\"use\":\"enc\"",
            "has 'use' enc",
            "\"key_ops\":[\"encrypt\"]",
            "has 'key_ops' without verify",
            "\"alg\":\"ECDH-ES\"",
            "has 'alg' ECDH-ES instead of ES256",
            "\"exp\":" + hourAgo,
            "expired at 2026-01-02T02:04:05Z",
            "\"nbf\":" + (hourAgo + 7_200),
            "is not valid before",
            "\"revoked\":{\"revoked_at\":" + hourAgo + "}",
            "is 'revoked'")
        .forEach((member, why) ->
            assertThat(JwtVerifier.verify(jwt, issuer("{" + member + "," + key.substring(1)), NOW))
                .isInstanceOfSatisfying(Invalid.class, bad -> assertThat(bad.why()).contains(why)));
    String forSignatures = "{\"use\":\"sig\",\"alg\":\"ES256\",\"key_ops\":[\"verify\"],";
    Permissions both =
        issuer("{\"use\":\"enc\"," + key.substring(1), forSignatures + key.substring(1));
    assertThat(JwtVerifier.verify(jwt, both, NOW)).isInstanceOf(Valid.class);
  }

  @Test
  void clocksMayDifferByAMinute() throws JOSEException {
    String jwt = signed(claims());
    assertThat(verify(jwt, NOW.minusSeconds(60))).isInstanceOf(Valid.class);
    assertThat(verify(jwt, NOW.minusSeconds(61)))
        .isEqualTo(
            new Invalid(
                "the JWT of jwt:corp/alice is valid from 2026-01-02T03:04:05Z on, but this node's time is"
                    + " 2026-01-02T03:03:00Z",
                "jwt:corp/alice",
                true));
    Instant end = NOW.plus(Duration.ofHours(1));
    assertThat(verify(jwt, end.plusSeconds(59))).isInstanceOf(Valid.class);
    assertThat(verify(jwt, end.plusSeconds(60)))
        .isEqualTo(
            new Invalid(
                "the JWT of jwt:corp/alice expired at 2026-01-02T04:04:05Z, but this node's time is"
                    + " 2026-01-02T04:05:00Z",
                "jwt:corp/alice",
                true));
    assertBad(
        signed(claims().notBeforeTime(Date.from(NOW.plusSeconds(61)))),
        "is valid from 2026-01-02T03:05:06Z");
  }

  @Test
  void dayLongJwtMayBeBackdated() throws JOSEException {
    Date issued = Date.from(NOW.minusSeconds(300));
    Date expires = Date.from(NOW.plus(Duration.ofDays(1)));
    String jwt = signed(claims().issueTime(issued).notBeforeTime(issued).expirationTime(expires));
    assertThat(verify(jwt, NOW)).isInstanceOf(Valid.class);
  }

  @Test
  void keysOfUnsupportedTypesAreSkippedUnlessPrivate() throws JOSEException {
    AccessToken jwt = AccessToken.of(signed(claims())).orElseThrow();
    for (String other :
        List.of(
            "{'kty':'OKP','crv':'Ed25519','x':'AAAA'}",
            "{'kty':'OKP','crv':'X448','use':'enc','x':'AAAA'}",
            "{'kty':'EC','crv':'BP-256','x':'AAAA','y':'AAAA'}",
            "{'kty':'AKP','alg':'ML-DSA-44','pub':'AAAA'}",
            new ECKeyGenerator(Curve.P_384).generate().toPublicJWK().toJSONString())) {
      String key = other.replace('\'', '"');
      assertThat(JwtVerifier.keyViolation(key)).as(key).isEmpty();
      assertThat(JwtVerifier.restriction(key).orElseThrow()).contains("instead of RSA");
      assertThat(JwtVerifier.verify(jwt, issuer(key), NOW)).isInstanceOf(Invalid.class);
      assertThat(JwtVerifier.verify(jwt, issuer(key, ec.toPublicJWK().toJSONString()), NOW))
          .isInstanceOf(Valid.class);
      for (String secret : List.of("d", "priv")) {
        assertThat(
                JwtVerifier.keyViolation("{\"" + secret + "\":\"AAAA\"," + key.substring(1))
                    .orElseThrow())
            .contains("private key");
      }
    }
  }

  @Test
  void lifetimeIsLimited() throws JOSEException {
    Instant end = NOW.plus(Duration.ofHours(25));
    assertThat(verify(signed(claims().expirationTime(Date.from(end))), NOW))
        .isInstanceOf(Valid.class);
    assertBad(
        signed(claims().expirationTime(Date.from(end.plusSeconds(1)))),
        "is valid for more than 25");
    assertBad(signed(claims().expirationTime(null)), "lacks the 'iat' or 'exp' claim");
    assertBad(signed(claims().issueTime(null)), "lacks the 'iat' or 'exp' claim");
    assertBad(
        signed(claims().issueTime(Date.from(Instant.EPOCH))), "lacks the 'iat' or 'exp' claim");
  }

  @Test
  void invalidJwtErrorNamesTheCause() throws JOSEException {
    assertBad(signed(claims().issuer("https://evil\nexample")), "issuer 'https://evil?example'");
    assertBad(signed(claims().issuer(null)), "unknown issuer");
    assertBad(signed(claims().audience("other")), "is for [other], not for 'stele'");
    assertBad(signed(claims().subject(null)), "has no valid name in 'sub'");
    assertBad(signed(claims().subject("@admins")), "has no valid name in 'sub'");
    assertBad(signed(claims().subject("a\nb")), "has no valid name in 'sub'");
    assertBad(signed(claims().subject("a".repeat(512))), "has no valid name in 'sub'");
    assertBad(
        signed(claims().claim("roles", 7)),
        "has no list of at most 64 texts and 4096 bytes in 'roles'");
    JWTClaimsSet.Builder longest = claims().claim("roles", "g".repeat(4_086));
    assertThat(verify(signed(longest), NOW)).isInstanceOf(Valid.class);
    List<String> groups = Collections.nCopies(64, "g");
    assertThat(verify(signed(claims().claim("roles", groups)), NOW)).isInstanceOf(Valid.class);
    assertBad(signed(claims().claim("roles", Collections.nCopies(65, "g"))), "has no list");
    assertBad(signed(claims().claim("roles", List.of("g".repeat(4_087)))), "has no list");
  }

  @Test
  void onlySignaturesOfTheIssuersKeysCount() throws Exception {
    ECKey other = new ECKeyGenerator(Curve.P_256).generate();
    JWSHeader es256 = new JWSHeader(JWSAlgorithm.ES256);
    assertBad(signed(es256, new ECDSASigner(other), claims()), "none of the keys of issuer corp");
    JWSHeader otherId = new JWSHeader.Builder(JWSAlgorithm.ES256).keyID("e2").build();
    assertBad(signed(otherId, new ECDSASigner(ec), claims()), "none of the keys of issuer corp");
    JWSHeader rs512 = new JWSHeader(JWSAlgorithm.RS512);
    assertBad(signed(rs512, new RSASSASigner(rsa), claims()), "signed with RS512");
    // Anyone with the public key could sign, if it were used as a shared secret.
    byte[] published = rsa.toRSAPublicKey().getEncoded();
    JWSHeader hs256 = new JWSHeader(JWSAlgorithm.HS256);
    assertBad(signed(hs256, new MACSigner(published), claims()), "signed with HS256");
    String signed = signed(claims());
    assertBad(signed.substring(0, signed.lastIndexOf('.') + 1) + "A".repeat(86), "none of");
    assertBad(new PlainJWT(claims().build()).serialize() + "A", "is not a signed JWT");
    assertBad("a.b.c", "is not a signed JWT");
  }

  @Test
  void invalidKeyErrorNamesTheCause() throws JOSEException {
    assertThat(JwtVerifier.keyViolation(ec.toPublicJWK().toJSONString())).isEmpty();
    assertThat(JwtVerifier.keyViolation(rsa.toPublicJWK().toJSONString())).isEmpty();
    assertThat(JwtVerifier.keyViolation("MFkw").orElseThrow()).contains("is not a JSON Web Key");
    assertThat(JwtVerifier.keyViolation(ec.toJSONString()).orElseThrow())
        .contains("contains a private key");
    OctetSequenceKey secret = new OctetSequenceKeyGenerator(256).generate();
    assertThat(JwtVerifier.keyViolation(secret.toJSONString())).isPresent();
    for (String malformed : List.of("", "null", "[]", "{}", "{\"kty\":1}", "{\"kty\":\"RSA\"}")) {
      assertThat(JwtVerifier.keyViolation(malformed)).as(malformed).isPresent();
    }
    RSAKey weak = new RSAKeyGenerator(1_024, true).generate().toPublicJWK();
    assertThat(JwtVerifier.keyViolation(weak.toJSONString()).orElseThrow()).contains("2048 bits");
  }
}
