// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class InquiryTest {
  @ParameterizedTest
  @CsvSource({
    "10.0.0.7:7401, true",
    "[2001:db8::7]:7401, true",
    "stele-0.stele:7401, false",
    "stele_n0_1:7401, false",
    "localhost:7401, false"
  })
  void onlyAnIpAddressTellsAMemberFromItsClone(String address, boolean tells) {
    assertThat(Inquiry.isLiteral(address)).isEqualTo(tells);
  }
}
