// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing.failover;

import dev.stele.server.testing.failover.SeenLeases.Group;
import dev.stele.server.testing.failover.SeenLeases.Lease;
import dev.stele.server.testing.failover.SeenLeases.Use;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a fault test has exercised a program's leases. Each contended lease must have
 * gone to a successor while its holder was suspended, and that holder must then have run again.
 * Where each process has a lease of its own, the program may elect a leader by other means, so
 * every process must have been suspended in turn.
 *
 * <p>It has no thread, and never waits. Thread-safe.
 */
public final class FailoverEvidence {
  /** No fault waits for the end of a lease with a longer TTL. */
  public static final Duration LONGEST_TTL = Duration.ofMinutes(5);

  /** A fault waits this long at most for {@link #isSettled}. */
  public static final Duration SETTLING = Duration.ofSeconds(10);

  /** A new holder gets this long to start its work. */
  private static final Duration AT_WORK = Duration.ofSeconds(2);

  private static final Duration RECOVERY = Duration.ofSeconds(30);
  private static final int MAX_LISTED = 10;

  private final List<String> processes;
  private final List<String> ignored;
  private final LongSupplier nanos;
  private final SeenLeases seen = new SeenLeases();
  private final Map<String, Integer> outages = new HashMap<>();
  private @Nullable Outage outage;
  private long changedNanos;
  private int fewestGaps;
  private int fruitless;

  /**
   * Something that is not exercised yet.
   *
   * @param process the one to suspend; empty if that is unknown
   */
  private record Gap(Grant lease, String text, Optional<String> process) {}

  /**
   * Has seen no lease yet.
   *
   * @param processes the names of those that can be suspended
   * @param ignored prefixes of the names of leases that need no failover
   */
  public FailoverEvidence(List<String> processes, List<String> ignored, LongSupplier nanos) {
    this.processes = List.copyOf(processes);
    this.ignored = List.copyOf(ignored);
    this.nanos = nanos;
    this.changedNanos = now();
  }

  long now() {
    return nanos.getAsLong();
  }

  int processCount() {
    return processes.size();
  }

  boolean hasSeveralProcesses() {
    return processes.size() > 1;
  }

  static boolean canAwait(Grant lease) {
    return lease.ttl().compareTo(LONGEST_TTL) <= 0;
  }

  /** Reports a lease's new holder, also after a hand-over. */
  public synchronized void granted(Grant grant) {
    ended(grant.name(), false);
    if (grant.organizesShards() || ignored.stream().anyMatch(grant.name()::startsWith)) {
      return;
    }
    Optional<Lease> lease = seen.granted(grant, now());
    if (outage != null) {
      outage.granted(grant);
    }
    lease.ifPresent(this::changed);
  }

  /** Reports that a lease has expired, or was released. */
  public synchronized void ended(String name, boolean expired) {
    seen.ended(name, expired, now()).ifPresent(this::changed);
    if (outage != null) {
      outage.ended(name, expired);
    }
  }

  private void changed(Lease lease) {
    seen.classify(lease.group, processes.size());
    if (lease.use() == Use.CONTENDED || !lease.group.locks) {
      changedNanos = now();
    }
  }

  /** Whether the program has held any lease. */
  public synchronized boolean hasSeenLease() {
    return !seen.groups().isEmpty();
  }

  /** Whether every contended lease is held, and its holder has had time to start its work. */
  public synchronized boolean isSettled() {
    return !hasSeenLease()
        || (now() - changedNanos >= AT_WORK.toNanos()
            && seen.all().stream().allMatch(lease -> lease.held || lease.use() != Use.CONTENDED));
  }

  /**
   * Call this just after a fault of {@code process} has been injected.
   *
   * @param alone whether there is no other fault meanwhile
   */
  public synchronized Outage begin(String process, boolean alone) {
    outages.merge(process, alone ? 1 : 0, Integer::sum);
    Outage begun = new Outage(this, seen, process, alone);
    outage = begun;
    return begun;
  }

  void forget(Outage ended) {
    outage = ended.equals(outage) ? null : outage;
  }

  /**
   * The process to suspend next. Empty once all is exercised, or when two suspensions per process
   * have added nothing.
   */
  public synchronized Optional<String> nextVictim() {
    List<Gap> gaps = gaps().stream().filter(gap -> canAwait(gap.lease())).toList();
    if (fewestGaps == 0 || gaps.size() < fewestGaps) {
      fewestGaps = gaps.size();
      fruitless = 0;
    }
    if (gaps.isEmpty() || !hasSeveralProcesses() || fruitless++ >= 2 * processes.size()) {
      return Optional.empty();
    }
    // Shards move whenever a process returns, so a fixed order could miss one forever.
    Comparator<String> mostGaps =
        Comparator.comparingLong(process ->
            -gaps.stream().flatMap(it -> it.process().stream()).filter(process::equals).count());
    Comparator<String> leastTried = Comparator.comparing(it -> outages.getOrDefault(it, 0));
    // Nor may a lease that cannot be exercised keep all attempts on its holder.
    return processes.stream()
        .min(fruitless > processes.size() ? leastTried : mostGaps.thenComparing(leastTried));
  }

  private List<Gap> gaps() {
    List<Gap> gaps = new ArrayList<>();
    List<Lease> held = seen.held(now());
    for (Lease lease : seen.all()) {
      if (lease.use() == Use.CONTENDED && lease.failover == null) {
        String text = lease.grant.description() + ", last held by '" + lease.grant.holder() + "',";
        Optional<String> holder = seen.process(lease.grant).filter(any -> lease.held);
        gaps.add(new Gap(lease.grant, text + " went to no successor", holder));
      }
    }
    boolean busy = seen.groups().stream().anyMatch(group -> group.expiredWhileBusy);
    for (Group group : seen.groups()) {
      String name = group.first.group();
      Optional<String> holder =
          held.stream()
              .filter(lease -> lease.group.equals(group))
              .flatMap(lease -> seen.process(lease.grant).stream())
              .findFirst();
      if (group.perProcess) {
        processes.stream()
            .filter(process -> !group.suspended.contains(process))
            .map(it -> new Gap(group.first, it + " kept its lease " + name, Optional.of(it)))
            .forEach(gaps::add);
        if (!group.expired && group.failover == null) {
          gaps.add(new Gap(group.first, "no lease " + name + " expired", holder));
        }
      } else if (lacksLockFailover(group)) {
        gaps.add(new Gap(group.first, "no lock " + name + " went to a successor", holder));
      }
      if (!busy && group.expiredWhileIdle && (group.perProcess || group.failover != null)) {
        gaps.add(new Gap(group.first, "no holder of " + name + " was at work", holder));
      }
    }
    return gaps;
  }

  private static boolean lacksLockFailover(Group group) {
    return group.hasReleases() && !group.perProcess && group.failover == null;
  }

  /**
   * Why a pass would prove nothing, and what to change. Empty if all is exercised.
   *
   * @param ignoring the option that makes the tool ignore a lease
   */
  public synchronized Optional<String> missing(String ignoring) {
    List<Gap> gaps = gaps();
    List<String> advice = new ArrayList<>();
    if (seen.hasOverflowed()) {
      advice.add("Use fewer than " + SeenLeases.MAX + " leases.");
    }
    if (hasSeenLease() && !hasSeveralProcesses()) {
      advice.add("Put at least two instances under faults, so that one can succeed the other.");
    } else if (gaps.stream().anyMatch(gap -> canAwait(gap.lease()))) {
      advice.add(
          "Every instance must compete for the lease under a holder name of its own, reach the"
              + " store only through the endpoints that it is given, and keep running.");
    }
    if (seen.groups().stream().anyMatch(FailoverEvidence::lacksLockFailover)) {
      advice.add(
          "Keep the locks busy, so that a suspended instance holds one and another asks for it.");
    }
    if (gaps.stream().anyMatch(gap -> !canAwait(gap.lease()))) {
      advice.add("Lower the TTL to at most " + Grant.text(LONGEST_TTL) + ".");
    }
    if (advice.isEmpty()) {
      return Optional.empty();
    }
    advice.add("If a lease needs no failover, exclude it with " + ignoring + ".");
    return Optional.of(
        "not every lease failed over while its holder was suspended"
            + list(gaps.stream().map(Gap::text))
            + "\n"
            + String.join(" ", advice));
  }

  /** What the faults have shown, in one or more lines. */
  public synchronized String exercised() {
    String ignoring = ignored.isEmpty() ? "" : " (ignoring " + String.join(", ", ignored) + ")";
    if (!hasSeenLease()) {
      return "the program held no lease" + ignoring + ", so no failover was tested";
    }
    List<String> lines = new ArrayList<>();
    for (Group group : seen.groups()) {
      String name = group.first.group();
      List<Lease> contended =
          seen.all().stream()
              .filter(lease -> lease.group.equals(group) && lease.use() == Use.CONTENDED)
              .filter(lease -> lease.failover != null)
              .toList();
      if (contended.size() > 3) {
        lines.add(name + ": each of " + contended.size() + " leases went to a successor");
      } else {
        contended.forEach(it ->
            lines.add(it.grant.description() + ": went from " + it.failover + " to a successor"));
      }
      if (group.perProcess && group.expired) {
        lines.add(name + ": one per process; suspended " + String.join(", ", group.suspended));
      } else if (group.failover != null
          && (group.locks || (group.hasReleases() && contended.isEmpty()))) {
        lines.add(name + ": a lock went from " + group.failover + " to a successor");
      }
    }
    return (lines.isEmpty() ? "exercised no lease" : "exercised") + ignoring + list(lines.stream());
  }

  private static String list(Stream<String> lines) {
    List<String> all = lines.toList();
    StringBuilder text = new StringBuilder(all.isEmpty() ? "" : ":");
    all.stream().limit(MAX_LISTED).forEach(line -> text.append("\n  ").append(line));
    if (all.size() > MAX_LISTED) {
      text.append("\n  and ").append(all.size() - MAX_LISTED).append(" more");
    }
    return text.toString();
  }

  /** The default time for a program to recover. A holder that is gone keeps its lease for a TTL. */
  public synchronized Duration recoveryBound() {
    return longest(seen.groups().stream().filter(group -> canAwait(group.first)))
        .map(lease -> RECOVERY.plus(lease.ttl()))
        .orElse(RECOVERY);
  }

  /** Why even a correct program may not recover within {@code bound}; empty if it must. */
  public synchronized Optional<String> excuse(Duration bound) {
    return longest(seen.groups().stream())
        .filter(lease -> lease.ttl().compareTo(bound) >= 0)
        .map(lease -> "a former holder can keep the lease " + lease.description() + " that long");
  }

  private static Optional<Grant> longest(Stream<Group> groups) {
    return groups.map(group -> group.first).max(Comparator.comparing(Grant::ttl));
  }
}
