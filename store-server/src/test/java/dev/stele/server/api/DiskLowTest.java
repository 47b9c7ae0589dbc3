// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static dev.stele.server.api.MembersTest.members;
import static dev.stele.server.api.MembersTest.registration;
import static dev.stele.server.api.MembersTest.report;
import static dev.stele.server.api.MembersTest.reports;
import static dev.stele.server.api.Requests.delete;
import static dev.stele.server.api.Requests.deleteStep;
import static dev.stele.server.api.Requests.get;
import static dev.stele.server.api.Requests.put;
import static dev.stele.server.api.Requests.putStep;
import static dev.stele.server.api.Requests.then;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.v1.ClaimsGrpc;
import dev.stele.proto.v1.CompactRequest;
import dev.stele.proto.v1.KindPolicy;
import dev.stele.proto.v1.LeaseRef;
import dev.stele.proto.v1.LeasesGrpc;
import dev.stele.proto.v1.MaintenanceGrpc;
import dev.stele.proto.v1.Member;
import dev.stele.proto.v1.NextClaimRequest;
import dev.stele.proto.v1.NumberRange;
import dev.stele.proto.v1.Pool;
import dev.stele.proto.v1.PutResponse;
import dev.stele.proto.v1.ReleaseClaimRequest;
import dev.stele.proto.v1.ReleaseLeaseRequest;
import dev.stele.proto.v1.RenewLeaseRequest;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Membership;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What a cluster takes while its disks are low, and what it does not. */
@Tag("integration")
final class DiskLowTest {
  private static final KindPolicy JSON =
      KindPolicy.newBuilder().setBodyType(KindPolicy.BodyType.JSON).build();

  private TestNode node;

  @BeforeEach
  void start() throws IOException {
    node = TestNode.formed("n1");
  }

  @AfterEach
  void stop() {
    node.close();
    assertThat(node.faults).isEmpty();
  }

  private static void low(TestNode which) {
    which.alarms.raise(Alarm.DISK_LOW, "/data has 99 MiB free");
  }

  private void assertFull(Callable<?> call) {
    long before = node.revision();
    Refused refused = Refused.by(call);
    assertThat(refused.reason()).isEqualTo(Reason.STORE_FULL);
    assertThat(refused.status().getDescription())
        .contains("DISK_LOW", "/data has 99 MiB free", "stele compact");
    assertThat(refused.retry()).isPresent();
    assertThat(refused.metadata("mayHaveHappened")).isEqualTo("false");
    assertThat(node.revision()).isEqualTo(before);
  }

  @Test
  void growingWritesAreRejectedUntilSpaceIsFreed() {
    Pool ports =
        Pool.newBuilder().setNumbers(NumberRange.newBuilder().setFirst(1).setLast(9)).build();
    node.facts().put(put("pool/p").setBody(ports.toByteString()).build());
    LeaseRef lease = members(node).register(registration("a").build()).getLease();
    NextClaimRequest next = NextClaimRequest.newBuilder().setPool("p").setLease(lease).build();
    low(node);

    assertFull(() -> node.facts().put(put("desired/a").build()));
    assertFull(() -> node.facts().txn(then(deleteStep("desired/a"), putStep("desired/b")).build()));
    assertFull(() -> members(node).register(registration("b").build()));
    assertFull(() -> ClaimsGrpc.newBlockingStub(node.channel()).next(next));

    node.alarms.clear(Alarm.DISK_LOW);
    assertThat(node.facts().put(put("desired/a").build()).getRevision()).isPositive();
    assertThat(ClaimsGrpc.newBlockingStub(node.channel()).next(next).hasClaim()).isTrue();
  }

  @Test
  void writesThatFreeSpaceOrKeepControllersAliveSucceed() {
    Pool ports =
        Pool.newBuilder().setNumbers(NumberRange.newBuilder().setFirst(1).setLast(9)).build();
    node.facts().put(put("pool/p").setBody(ports.toByteString()).build());
    node.facts().put(put("desired/a").build());
    node.facts().put(put("desired/b").build());
    LeaseRef member = members(node).register(registration("a").build()).getLease();
    ClaimsGrpc.ClaimsBlockingStub claims = ClaimsGrpc.newBlockingStub(node.channel());
    var claim =
        claims.next(NextClaimRequest.newBuilder().setPool("p").setLease(member).build()).getClaim();
    low(node);

    assertThat(node.facts().delete(delete("desired/a").build()).getDeleted()).isEqualTo(1);
    assertThat(node.facts().txn(then(deleteStep("desired/b")).build()).getRevision()).isPositive();
    assertThat(node.facts().get(get("pool/p").build()).hasFact()).isTrue();
    long revision = node.revision();
    assertThat(
            MaintenanceGrpc.newBlockingStub(node.channel())
                .compact(CompactRequest.newBuilder().setRevision(revision).build())
                .getFloor())
        .isEqualTo(revision);
    var leases = LeasesGrpc.newBlockingStub(node.channel());
    LeaseRef lease =
        Requests.lease("l", leases.acquire(LeasesTest.acquire("l", "h").build()).getToken());
    assertThat(leases.renew(RenewLeaseRequest.newBuilder().setLease(lease).build()).getTtlMillis())
        .isPositive();
    assertThat(
            leases.release(ReleaseLeaseRequest.newBuilder().setLease(lease).build()).getRevision())
        .isPositive();
    assertThat(
            members(node)
                .report(
                    reports(report("a", member.getToken()).setHealth(Member.Health.DRAINING))
                        .build())
                .getOutcomes(0)
                .hasWritten())
        .isTrue();
    assertThat(
            claims
                .release(
                    ReleaseClaimRequest.newBuilder()
                        .setClaim(claim.getKey())
                        .setEpoch(claim.getEpoch())
                        .setLease(member)
                        .build())
                .getRevision())
        .isPositive();
    assertThat(
            node.facts().put(put("kind/floods").setBody(JSON.toByteString()).build()).getRevision())
        .as("a policy can stop whoever fills the disk")
        .isPositive();
  }

  @Test
  void retryOfAppliedWriteGetsItsResponse() {
    var write = put("desired/a").setHeader(LeasesTest.tagged(1)).build();
    PutResponse first = node.facts().put(write);
    low(node);
    PutResponse again = node.facts().put(write);
    assertThat(again.getRevision()).isEqualTo(first.getRevision());
    assertThat(again.getDuplicate()).isTrue();
    assertFull(() -> node.facts().put(put("desired/b").setHeader(LeasesTest.tagged(2)).build()));
  }

  @Test
  void lowDiskLeaderTransfersLeadership() throws IOException {
    try (TestNode a = TestNode.formed("a");
        TestNode b = TestNode.formed("b");
        TestNode leader = TestNode.formed("n0", a.address(), b.address())) {
      a.standing = TestNode.following(Optional.of("n0"));
      b.standing = TestNode.following(Optional.of("n0"));
      low(leader);
      await().until(() -> leader.membership.asked().size() == 1);
      assertThat(leader.membership.asked().get(0))
          .isIn(new Membership.Transfer("a"), new Membership.Transfer("b"));
    }
  }

  @Test
  void leaderTracksPeerDisksAndToleratesOneLow() throws IOException {
    try (TestNode a = TestNode.formed("a");
        TestNode b = TestNode.formed("b");
        TestNode leader = TestNode.formed("n0", a.address(), b.address())) {
      a.standing = TestNode.following(Optional.of("n0"));
      b.standing = TestNode.following(Optional.of("n0"));
      low(a);
      low(b);
      await()
          .atMost(Duration.ofMinutes(1))
          .untilAsserted(() ->
              assertThat(
                      Refused.by(() -> leader.facts().put(put("desired/a").build()))
                          .status()
                          .getDescription())
                  .contains("DISK_LOW", "the disk of a and of b is low"));
      b.alarms.clear(Alarm.DISK_LOW);
      await()
          .ignoreExceptions()
          .until(() -> leader.facts().put(put("desired/a").build()).getRevision() > 0);
    }
  }
}
