// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import static dev.stele.tls.RawCertificates.address;
import static dev.stele.tls.RawCertificates.directory;
import static dev.stele.tls.RawCertificates.subtrees;
import static dev.stele.tls.RawCertificates.text;
import static org.assertj.core.api.Assertions.assertThat;

import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.util.Optional;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Encodings and names that {@link OpenSslFilesTest} does not cover. */
final class NameConstraintsTest {
  private static final String MALFORMED = "a name that cannot be compared with them";

  private static RawCertificates raw;

  @BeforeAll
  static void createKeys() throws Exception {
    raw = new RawCertificates(1);
  }

  private static Optional<String> violation(byte[] subtrees, byte[]... names)
      throws GeneralSecurityException {
    return NameConstraints.violation(raw.ca(Der.sequence(subtrees)), raw.leaf(Der.sequence(names)));
  }

  @Test
  void indefiniteLengthDoesNotHideAName() throws Exception {
    String uri = "spiffe://prod/client/root";
    X509Certificate ca = raw.ca(Der.sequence(subtrees(true, text(6, "test"))));
    X509Certificate leaf = raw.leaf(DerMutator.indefinite(0x30, text(6, uri)));
    assertThat(CertificateName.of(leaf)).contains(new CertificateName(uri));
    assertThat(NameConstraints.violation(ca, leaf)).contains(uri);
  }

  @Test
  void indefiniteLengthDoesNotHideAConstraint() throws Exception {
    X509Certificate ca = raw.ca(DerMutator.indefinite(0x30, subtrees(true, text(2, "test"))));
    assertThat(NameConstraints.violation(ca, raw.leaf(Der.sequence(text(2, "other")))))
        .contains(MALFORMED);
  }

  @Test
  void malformedDirectoryNamesAreRefused() throws Exception {
    assertThat(violation(subtrees(false, directory("bob")), Der.explicit(4))).contains(MALFORMED);
    assertThat(violation(subtrees(true, Der.explicit(4)), text(2, "a"))).contains(MALFORMED);
  }

  @Test
  void malformedNameDoesNotHideTheOthers() throws Exception {
    assertThat(violation(subtrees(true, text(2, "test")), text(6, "no scheme"), text(2, "other")))
        .isPresent();
  }

  @Test
  void emptyListOfNamesIsPermittedAndCommonNameIsNoHost() throws Exception {
    assertThat(violation(subtrees(true, text(2, "test"), directory("alice")))).isEmpty();
  }

  @Test
  void mappedAddressIsCheckedAsTheHostThatItCertifies() throws Exception {
    byte[] mapped = address("00000000000000000000ffff0a000001");
    byte[] ipv4 = address("0a000000ff000000");
    byte[] ipv6 = address("00".repeat(32));
    assertThat(CertificateName.hosts(raw.leaf(Der.sequence(mapped)))).containsExactly("10.0.0.1");
    assertThat(violation(subtrees(false, ipv4), mapped)).contains("10.0.0.1");
    assertThat(violation(subtrees(true, ipv6), mapped)).contains("10.0.0.1");
    assertThat(violation(subtrees(true, ipv4), mapped)).isEmpty();
  }

  @Test
  void directoryConstraintsApplyToTheSubjectAndToAlternativeNames() throws Exception {
    assertThat(violation(subtrees(true, directory("ALICE")), directory("alice"))).isEmpty();
    assertThat(violation(subtrees(true, directory("alice")), directory("bob")))
        .contains("CN=bob or CN=alice");
    assertThat(violation(subtrees(false, directory("bob")), directory("bob"))).isPresent();
    assertThat(violation(subtrees(false, directory("alice")), text(2, "a"))).contains("CN=alice");
  }
}
