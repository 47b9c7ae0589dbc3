// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import com.google.protobuf.ByteString;
import dev.stele.client.controller.Job;
import dev.stele.client.controller.Workers;
import dev.stele.client.error.Reason;
import dev.stele.client.internal.SimulatedFaults.Right;
import dev.stele.client.internal.controller.SimulatedParts;
import dev.stele.client.kind.Claim;
import dev.stele.client.kind.Kinds;
import dev.stele.proto.v1.ClaimsGrpc;
import dev.stele.proto.v1.Fact;
import dev.stele.proto.v1.LeaseRef;
import dev.stele.proto.v1.NextClaimRequest;
import dev.stele.proto.v1.NextClaimResponse;
import dev.stele.proto.v1.OwnedClaim;
import dev.stele.proto.v1.ReleaseClaimRequest;
import dev.stele.proto.v1.ReleaseClaimResponse;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A pool of items in a {@link SimulatedStore}, the workers that do them, and their promises. */
final class SimulatedPool extends ClaimsGrpc.ClaimsImplBase {
  private static final String PREFIX = "claim/jobs/";
  private static final int CONCURRENCY = 2;

  /** Longer than an outage. */
  private static final Duration TTL = Duration.ofSeconds(24);

  private final SimulatedStore store;
  private final List<String> violations;
  private final Set<String> done = new HashSet<>();
  private final Set<String> doneAtEpoch = new HashSet<>();
  private int added;
  int requests;
  int jobs;

  SimulatedPool(SimulatedStore store, List<String> violations) {
    this.store = store;
    this.violations = violations;
  }

  /** Adds an item. Each fifth always fails. */
  void add() {
    added++;
    write(PREFIX + added + (added % 5 == 0 ? "-broken" : ""), Claim.idle(), null);
  }

  /** Starts workers in a process. */
  Workers start(SimulatedProcess life, SimulatedParts parts) {
    Set<String> running = new HashSet<>();
    return parts
        .workers("jobs")
        .concurrency(CONCURRENCY)
        .attempts(2)
        .ttl(TTL)
        .start(
            job -> {
              if (!running.add(job.item() + "@" + job.epoch()) || running.size() > CONCURRENCY) {
                violations.add("workers: " + job.item() + " runs beside " + running);
              }
              try {
                work(life, job);
              } finally {
                running.remove(job.item() + "@" + job.epoch());
              }
            });
  }

  private void work(SimulatedProcess life, Job job) throws Exception {
    jobs++;
    long epoch = store.epoch();
    boolean faults = !store.faults.calm;
    if (faults && store.random.nextInt(3) == 0) {
      life.take(TimeUnit.MILLISECONDS.toNanos(store.random.nextInt(500)));
    }
    if (job.item().endsWith("broken") || (faults && store.random.nextInt(8) == 0)) {
      Misbehavior.fail(store.random);
    }
    if (faults && store.random.nextInt(12) == 0) {
      store.faults.outage();
    }
    done.add(job.item());
    if (epoch == store.epoch() && !life.isOver()) {
      doneAtEpoch.add(PREFIX + job.item() + "@" + job.epoch());
    }
  }

  private List<Fact> facts() {
    return store.now().values().stream()
        .filter(fact -> fact.getKey().toStringUtf8().startsWith(PREFIX))
        .toList();
  }

  private static Claim claim(Fact fact) {
    return Kinds.CLAIM.codec().decode(fact.getBody().toByteArray());
  }

  private long write(String key, Claim claim, @Nullable LeaseRef lease) {
    return store.write(key, ByteString.copyFrom(Kinds.CLAIM.codec().encode(claim)), lease);
  }

  /** The holder of a lease is about to release it. */
  void checkRelease(String lease) {
    for (Fact fact : facts()) {
      String grant = fact.getKey().toStringUtf8() + "@" + claim(fact).epoch();
      if (fact.getLease().getName().equals(lease) && doneAtEpoch.contains(grant)) {
        violations.add("workers: " + grant + " is finished, and given back to be done again");
      }
    }
  }

  /** Claims whose lease has ended become idle. */
  void freeClaims() {
    for (Fact fact : facts()) {
      if (fact.hasLease() && !store.leases.isHeld(fact.getLease())) {
        Claim idle = new Claim("", claim(fact).epoch(), Claim.State.IDLE);
        write(fact.getKey().toStringUtf8(), idle, null);
      }
    }
  }

  void restored() {
    doneAtEpoch.clear();
    freeClaims();
  }

  @Override
  public void next(NextClaimRequest request, StreamObserver<NextClaimResponse> observer) {
    requests++;
    store.write(observer, request.getHeader(), Right.WRITE, () -> take(request.getLease()));
  }

  private NextClaimResponse take(LeaseRef lease) {
    store.checkGuards(List.of(lease));
    Fact idle =
        facts().stream()
            .filter(fact -> claim(fact).state() == Claim.State.IDLE)
            .findFirst()
            .orElseThrow(() -> Errors.of(Status.Code.RESOURCE_EXHAUSTED, Reason.POOL_EXHAUSTED));
    String key = idle.getKey().toStringUtf8();
    Claim owned = new Claim("worker", claim(idle).epoch() + 1, Claim.State.OWNED);
    long revision = write(key, owned, lease);
    if (!store.faults.calm && store.random.nextInt(20) == 0) {
      store.faults.outage();
      throw Errors.of(Status.Code.UNAVAILABLE, Reason.OUTCOME_UNKNOWN);
    }
    return NextClaimResponse.newBuilder()
        .setHeader(store.header(SimulatedStore.LEADER, revision))
        .setClaim(
            OwnedClaim.newBuilder()
                .setKey(key)
                .setOwner(owned.owner())
                .setEpoch(owned.epoch())
                .setRevision(revision))
        .build();
  }

  @Override
  public void release(ReleaseClaimRequest request, StreamObserver<ReleaseClaimResponse> observer) {
    store.write(observer, request.getHeader(), Right.WRITE, () -> giveBack(request));
  }

  private ReleaseClaimResponse giveBack(ReleaseClaimRequest request) {
    store.checkGuards(List.of(request.getLease()));
    Fact fact = store.now().get(request.getClaim());
    if (fact == null
        || !fact.getLease().equals(request.getLease())
        || claim(fact).epoch() != request.getEpoch()) {
      throw Errors.of(Status.Code.FAILED_PRECONDITION, Reason.FENCED);
    }
    Claim.State state = request.getRetire() ? Claim.State.RETIRED : Claim.State.IDLE;
    long revision = write(request.getClaim(), new Claim("", request.getEpoch(), state), null);
    return ReleaseClaimResponse.newBuilder()
        .setHeader(store.header(SimulatedStore.LEADER, revision))
        .setRevision(revision)
        .build();
  }

  /** Items that are neither done nor given up with a reason. */
  List<String> open() {
    List<String> open = new ArrayList<>();
    for (Fact fact : facts()) {
      String item = fact.getKey().toStringUtf8().substring(PREFIX.length());
      boolean explained =
          done.contains(item) || store.now().containsKey("control/failed/jobs/" + item);
      if (claim(fact).state() != Claim.State.RETIRED || !explained) {
        open.add("item " + item + " is " + claim(fact));
      }
    }
    return open;
  }
}
