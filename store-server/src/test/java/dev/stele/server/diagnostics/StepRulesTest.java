// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.stele.proto.peer.v1.CallersResponse;
import dev.stele.proto.v1.CheckStepRequest.Step;
import dev.stele.proto.v1.Finding;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class StepRulesTest {
  private static final CallersResponse CLEAN = CallersResponse.getDefaultInstance();

  private static List<Finding> findings(CallersResponse.Builder n0, CallersResponse.Builder n1) {
    return StepRules.findings(Step.ENFORCE, Map.of("n0", n0.build(), "n1", n1.build()), Map.of());
  }

  @Test
  void serverWithoutAReportIsUnknownEvenIfTheOthersHaveTakenTheStep() {
    CallersResponse done = CLEAN.toBuilder().setDone(true).build();
    assertThat(StepRules.findings(Step.REQUIRE_TLS, Map.of("n0", done), Map.of("n1", "is old")))
        .extracting(Finding::getRule, Finding::getEvidence)
        .containsExactly(tuple("callers-unknown", "n1: is old"));
  }

  @Test
  void serverThatOnlyAnotherNodeKnowsIsUnknown() {
    assertThat(findings(CLEAN.toBuilder(), CLEAN.toBuilder().addServers("n0"))).isEmpty();
    assertThat(findings(CLEAN.toBuilder(), CLEAN.toBuilder().addServers("relay/eu")))
        .extracting(Finding::getEvidence)
        .containsExactly("relay/eu: left the cluster within the period");
  }

  @Test
  void gapsDoNotMatterOnceEveryServerHasTakenTheStep() {
    CallersResponse.Builder done = CLEAN.toBuilder().setDone(true).addGaps("started");
    assertThat(findings(done, done)).isEmpty();
    assertThat(findings(done, CLEAN.toBuilder())).hasSize(1);
  }

  @Test
  void anonymousClientsAreListedOnlyIfSomeNodeWouldRefuseThem() {
    CallersResponse.Builder follower = CLEAN.toBuilder().addAnonymous("at h");
    assertThat(findings(CLEAN.toBuilder(), follower)).isEmpty();
    assertThat(
            findings(CLEAN.toBuilder().addCallers("may not").setRefusesAnonymous(true), follower))
        .extracting(Finding::getEvidence)
        .containsExactly("n0: may not; n1: at h");
  }

  @Test
  void linesBeyondTheLimitsAreCounted() {
    assertThat(CallerReport.bounded(Collections.nCopies(CallerReport.LINES_MAX, "c")))
        .containsOnly("c");
    assertThat(CallerReport.bounded(Collections.nCopies(CallerReport.LINES_MAX + 1, "c")))
        .endsWith("c", "and 1 more callers");
    CallersResponse.Builder full =
        CLEAN.toBuilder().addAllCallers(Collections.nCopies(StepRules.LINES_MAX, "c"));
    assertThat(findings(full, CLEAN.toBuilder()).get(0).getEvidence()).endsWith("n0: c");
    assertThat(findings(full, CLEAN.toBuilder().addCallers("d")).get(0).getEvidence())
        .endsWith("n0: c; and 1 more");
  }
}
