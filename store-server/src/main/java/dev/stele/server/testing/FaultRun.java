// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import dev.stele.server.port.Ticker;
import dev.stele.server.testing.FaultSchedule.Action;
import dev.stele.server.testing.failover.FailoverEvidence;
import dev.stele.server.testing.failover.Outage;
import dev.stele.server.testing.failover.Outage.Work;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** One run of a {@link FaultSchedule}. */
final class FaultRun {
  private static final long STEP_MILLIS = 100;

  /** Late requests arrive, and clients reconnect, in this time after each fault. */
  private static final Duration CALM = Duration.ofMillis(500);

  private final LocalCluster cluster;
  private final List<ClientLink> links;
  private final Action step;
  private final FailoverEvidence evidence;
  private final LeaseFeed leases;
  private final List<Long> sentBefore;
  private final List<String> history = new ArrayList<>();
  private @Nullable String idle;

  /**
   * A fault of a link or a node.
   *
   * @param lasting its minimum duration
   * @param suspends the link, if no request passes it
   */
  record Fault(String name, Duration lasting, Action inject, Optional<ClientLink> suspends) {}

  FaultRun(LocalCluster cluster, List<ClientLink> links, List<String> ignored, Action step) {
    this.cluster = cluster;
    this.links = links;
    this.step = step;
    this.evidence =
        new FailoverEvidence(
            links.stream().map(ClientLink::name).toList(), ignored, Ticker.SYSTEM::nanos);
    this.leases = new LeaseFeed(cluster, evidence);
    this.sentBefore = links.stream().map(ClientLink::sent).toList();
  }

  /** The faults so far. */
  String history() {
    return String.join(", ", history);
  }

  /** Runs without faults for this time, and then up to three times as long for a first lease. */
  void warmUp(Duration time) throws Exception {
    repeat(time);
    repeatUntil(time.multipliedBy(3), evidence::hasSeenLease);
  }

  /** Injects faults together, and heals them. The first decides how long they last. */
  void inject(List<Fault> round) throws Exception {
    Fault first = round.get(0);
    if (first.suspends().isPresent()) {
      settle();
    }
    history.add(round.stream().map(Fault::name).collect(Collectors.joining(" and ")));
    System.out.println("fault " + history.size() + ": " + history.get(history.size() - 1));
    for (Fault fault : round) {
      fault.inject().run();
    }
    if (first.suspends().isPresent()) {
      outlast(first.suspends().get(), first.lasting(), round.size() == 1);
    } else {
      repeat(first.lasting());
      cluster.mend();
    }
    repeat(CALM);
  }

  private void settle() throws Exception {
    leases.poll();
    repeatUntil(FailoverEvidence.SETTLING, evidence::isSettled);
  }

  private void outlast(ClientLink link, Duration minimum, boolean alone) throws Exception {
    Outage outage = evidence.begin(link.name(), alone);
    repeat(minimum);
    while (!outage.isOver()) {
      step();
    }
    // Only a held call arrives late, which is what a former leader must be fenced against.
    boolean held = link.isHeld();
    Work work = link.heldCalls() > 0 ? Work.BUSY : link.hasMadeCalls() ? Work.IDLE : Work.UNKNOWN;
    Duration timeout = outage.end();
    cluster.mend();
    long sent = link.sent();
    if (held && evidence.hasSeenLease() && repeatUntil(timeout, () -> link.sent() > sent)) {
      outage.confirm(work);
      idle = work == Work.IDLE ? link.name() : idle;
    }
  }

  /** The link to hold next, so that every lease fails over; empty if there is none. */
  Optional<ClientLink> nextVictim() throws Exception {
    settle();
    return evidence
        .nextVictim()
        .flatMap(name -> links.stream().filter(link -> link.name().equals(name)).findFirst());
  }

  /** A test whose client has other endpoints, or was closed, must not pass. */
  void requireUse() {
    for (int i = 0; i < links.size(); i++) {
      if (links.get(i).sent() == sentBefore.get(i)) {
        throw new AssertionError(
            "no client reached the store through the link of "
                + links.get(i).name()
                + ", so its faults tested nothing; connect one to the link's endpoints()");
      }
    }
  }

  /** Repeats the final check until it passes, by default for as long as the leases require. */
  void await(Action converged, @Nullable Duration given) throws Exception {
    Duration bound = given != null ? given : evidence.recoveryBound();
    long endNanos = Ticker.SYSTEM.nanos() + bound.toNanos();
    while (true) {
      try {
        converged.run();
        return;
      } catch (InterruptedException e) {
        throw e;
      } catch (Exception | AssertionError e) {
        if (endNanos - Ticker.SYSTEM.nanos() <= 0) {
          String late = "no recovery within " + bound.toMillis() + " ms";
          throw new AssertionError(
              evidence
                      .excuse(bound)
                      .map(it ->
                          "inconclusive: " + late + ", but " + it + "; raise recoveringWithin")
                      .orElse(late)
                  + ": "
                  + e.getMessage(),
              e);
        }
      }
      TimeUnit.MILLISECONDS.sleep(STEP_MILLIS);
    }
  }

  /** Prints what was exercised, and fails unless that is every lease. */
  void requireEvidence() {
    leases.poll();
    System.out.println(evidence.exercised());
    if (evidence.hasSeenLease() && links.stream().noneMatch(ClientLink::hasMadeCalls)) {
      System.out.println("no external call passed through a link, so none arrived late");
    }
    Optional<String> missing = evidence.missing("ignoringLeases(prefix)");
    if (missing.isPresent()) {
      throw new AssertionError(
          "inconclusive: "
              + missing.get()
              + (idle == null
                  ? ""
                  : "\nA failover counts only if the holder has an external call in flight, and "
                      + idle
                      + " had none. Give it work in every step."));
    }
  }

  private void step() throws Exception {
    step.run();
    TimeUnit.MILLISECONDS.sleep(STEP_MILLIS);
    leases.poll();
  }

  private void repeat(Duration duration) throws Exception {
    long endNanos = Ticker.SYSTEM.nanos() + duration.toNanos();
    do {
      step();
    } while (endNanos - Ticker.SYSTEM.nanos() > 0);
  }

  private boolean repeatUntil(Duration timeout, BooleanSupplier condition) throws Exception {
    long endNanos = Ticker.SYSTEM.nanos() + timeout.toNanos();
    while (!condition.getAsBoolean()) {
      if (endNanos - Ticker.SYSTEM.nanos() <= 0) {
        return false;
      }
      step();
    }
    return true;
  }
}
