// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.consensus.ratis.transport.Handshake.Part;
import dev.stele.server.consensus.ratis.transport.Handshake.Parties;
import dev.stele.server.port.PeerIdentity;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.Test;

/** What nodes prove to each other. */
final class HandshakeTest {
  private final Handshake n1 = greeting("n1", "secret", "group");
  private final Handshake n2 = greeting("n2", "secret", "group");
  private final ByteString n2sNonce = Handshake.nonce();
  private final Parties parties = new Parties("n1", "n2", Handshake.nonce(), n2sNonce);

  @Test
  void nodesOfSameClusterAuthenticateEachOther() throws Exception {
    assertThat(Handshake.readChallenge(Handshake.challenge(n2sNonce))).isEqualTo(n2sNonce);
    byte[] claim = n1.claim(parties);
    assertThat(n2.readClaim(claim, n2sNonce)).isEqualTo("n1");
    assertThat(n1.matches(Part.CALLED, parties, n2.welcome(claim, n2sNonce))).isTrue();
  }

  @Test
  void oneSharedSecretSufficesToAuthenticate() throws Exception {
    Handshake several =
        new Handshake(new PeerIdentity("n2", List.of("new", "secret", "older")), "group");
    byte[] claim = n1.claim(parties);
    assertThat(several.readClaim(claim, n2sNonce)).isEqualTo("n1");
    assertThat(n1.matches(Part.CALLED, parties, several.welcome(claim, n2sNonce))).isTrue();
    several.identity().renew(List.of("new"));
    assertThatThrownBy(() -> several.readClaim(claim, n2sNonce)).hasMessageContaining("secret");
    assertThatThrownBy(() -> several.welcome(claim, n2sNonce)).hasMessageContaining("secret");
  }

  @Test
  void wrongSecretIsRejected() {
    assertRefused(greeting("n1", "Secret", "group").claim(parties), "secret");
  }

  @Test
  void nodeOfAnotherClusterIsRejected() {
    assertRefused(greeting("n1", "secret", "other").claim(parties), "another cluster");
  }

  @Test
  void handshakeForAnotherNodeIsRejected() {
    assertRefused(
        n1.claim(new Parties("n1", "n3", Handshake.nonce(), n2sNonce)), "connect to node n3");
  }

  @Test
  void handshakeReplayedFromAnotherConnectionIsRejected() {
    byte[] heard = n1.claim(new Parties("n1", "n2", Handshake.nonce(), Handshake.nonce()));
    assertRefused(heard, "secret");
  }

  @Test
  void handshakeWithAlteredNameIsRejected() {
    byte[] claim = n1.claim(parties);
    int name = indexOf(claim, "n1");
    claim[name + 1] = '3';
    assertRefused(claim, "secret");
  }

  @Test
  void callersProofIsNotValidAsCalleesProof() throws Exception {
    byte[] claim = n1.claim(parties);
    byte[] callersProof = Arrays.copyOfRange(claim, claim.length - 32, claim.length);
    assertThat(n1.matches(Part.CALLER, parties, callersProof)).isTrue();
    assertThat(n1.matches(Part.CALLED, parties, callersProof)).isFalse();
  }

  @Test
  void truncatedOrOversizedHandshakeIsRejected() {
    byte[] claim = n1.claim(parties);
    for (int length = 0; length < claim.length; length++) {
      byte[] cut = Arrays.copyOf(claim, length);
      assertThatThrownBy(() -> n2.readClaim(cut, n2sNonce)).isInstanceOf(IOException.class);
    }
    assertRefused(Arrays.copyOf(claim, claim.length + 1), "unexpected data");
  }

  @Test
  void anotherVersionIsRefusedByBoth() {
    byte[] claim = n1.claim(parties);
    claim[0]++;
    assertRefused(claim, "version");
    byte[] challenge = Handshake.challenge(n2sNonce);
    challenge[0]++;
    assertThatThrownBy(() -> Handshake.readChallenge(challenge))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("version");
  }

  private void assertRefused(byte[] claim, String why) {
    assertThatThrownBy(() -> n2.readClaim(claim, n2sNonce))
        .isInstanceOf(IOException.class)
        .hasMessageContaining(why);
  }

  private static int indexOf(byte[] bytes, String text) {
    int index = new String(bytes, StandardCharsets.ISO_8859_1).indexOf(text);
    assertThat(index).isPositive();
    return index;
  }

  private static Handshake greeting(String id, String secret, String group) {
    return new Handshake(new PeerIdentity(id, secret), group);
  }
}
