// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.proto.peer.v1.BelongingRequest;
import dev.stele.proto.peer.v1.BelongingResponse;
import dev.stele.server.membership.Question.CheckIn;
import dev.stele.server.membership.Question.Claim;
import dev.stele.server.membership.Question.FirstStart;
import dev.stele.server.membership.Question.Identify;
import dev.stele.server.membership.Question.Inquire;
import dev.stele.server.membership.Question.Invite;
import dev.stele.server.membership.Question.Move;
import dev.stele.server.membership.Question.Repair;
import dev.stele.server.membership.Question.SetAside;
import dev.stele.server.membership.Question.Status;
import java.io.IOException;
import java.util.List;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

/** Nodes of 1.2.0 must understand this release, and this release must understand them. */
final class RecordedCallsTest {
  private static final String GROUP = "75c16e82-ba5a-36d7-a1c7-4f22962f0a2c";

  @Test
  void eachQuestionHasItsRecordedBytes() throws IOException {
    assertRecorded("first-start", new FirstStart("stele", "15fd5f11-dd0b-4852-8d88-668c30a7e999"));
    assertRecorded("status", new Status());
    assertRecorded("inquire", new Inquire("n0", 5650291460382243437L, ""));
    assertRecorded("claim", new Claim("stele", "127.0.0.1:27201", "127.0.0.1:27202"));
    assertRecorded(
        "repair-before-formation",
        new Repair(
            "stele",
            "",
            OptionalLong.empty(),
            "the cluster is at feature level 0, but a node can rejoin only from level 6 on."
                + " Remove what holds the level back (see `stele cluster status`), or replace the node under a new id",
            "",
            false));
    assertRecorded("check-in-without-cluster-id", new CheckIn("", "n1", false));
    assertRecorded(
        "move",
        new CheckIn("354430d3-139a-804d-8a2e-952dbc0e4cda", "n0", false),
        new Move("127.0.0.1:20622", "127.0.0.1:20623", true));
    assertRecorded("anonymous-check-in", CheckIn.ANONYMOUS);
    assertRecorded(
        "repair",
        new Repair(
            "stele", "354430d3-139a-804d-8a2e-952dbc0e4cda", OptionalLong.of(0), "", "", false));
    assertRecorded(
        "set-aside", new SetAside("stele", "bb3cc109-09b1-81ee-9a20-cf1b64e8d37d", true));
    assertRecorded(
        "suspect-inquire",
        new Inquire(
            "n0",
            -3101429279947437811L,
            "process 18758 (Raft listener 127.0.0.1:20627,"
                + " host fd00:0:0:0:0:0:0:2%eth0, host 192.0.2.2)"));
    assertRecorded("invite-replacement", new Invite("stele", true, false));
    assertRecorded("check-in", new CheckIn("354430d3-139a-804d-8a2e-952dbc0e4cda", "n0", false));
    assertRecorded("invite-back", new Invite("stele", false, true));
    assertRecorded("invite", new Invite("stele", false, false));
    assertRecorded("identify", new Identify("stele"));
  }

  private static void assertRecorded(String name, Question... questions) throws IOException {
    RecordedCall call =
        RecordedCall.all().stream().filter(it -> it.name().equals(name)).findAny().orElseThrow();
    assertThat(QuestionCodec.encode(GROUP, List.of(questions)).toByteString())
        .as(name)
        .isEqualTo(call.request());
    assertThat(QuestionCodec.decode(BelongingRequest.parseFrom(call.request()), true).questions())
        .as(name)
        .containsExactly(questions);
  }

  @Test
  void everyRecordedCallIsWrittenAsItWasRead() throws IOException {
    assertThat(RecordedCall.all())
        .isNotEmpty()
        .allSatisfy(call -> {
          Request request = QuestionCodec.decode(BelongingRequest.parseFrom(call.request()), true);
          assertThat(QuestionCodec.encode(request.groupId(), request.questions()).toByteString())
              .isEqualTo(call.request());
          Answer answer = QuestionCodec.decode(BelongingResponse.parseFrom(call.response()));
          assertThat(QuestionCodec.encode(answer).toByteString()).isEqualTo(call.response());
        });
  }
}
