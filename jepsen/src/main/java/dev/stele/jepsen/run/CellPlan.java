// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.run;

import dev.stele.jepsen.faults.Fault.Faults;
import dev.stele.jepsen.sandbox.Sandbox;
import dev.stele.jepsen.sandbox.SandboxCluster;
import dev.stele.jepsen.workload.Protocol;
import dev.stele.jepsen.workload.Workload.Workloads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * One test run, called a cell: concurrent workloads, and the fault that is injected while they run.
 *
 * @param nodes of the cluster, {@link #MIN_NODES} to {@link #MAX_NODES}
 * @param workloads at least one
 * @param fault injected repeatedly
 * @param duration of the load, whole seconds from {@link #MIN} to {@link #MAX}; excludes recovery
 *     and the final reads
 * @param seed determines which nodes a fault hits and when, but not how operations interleave
 * @param oneFollower whether all clients know only one address, which leads to a follower
 * @param protocol that the workloads use
 */
public record CellPlan(
    int nodes,
    List<Workloads> workloads,
    Faults fault,
    Duration duration,
    long seed,
    boolean oneFollower,
    Protocol protocol) {
  /** With fewer, no node may fail. */
  public static final int MIN_NODES = 3;

  /** One more may join during the run. */
  public static final int MAX_NODES = SandboxCluster.MAX_NODES - 1;

  /** Long enough for one injection. */
  public static final Duration MIN = Duration.ofSeconds(10);

  /** More operations would not fit into a history. */
  public static final Duration MAX = Duration.ofHours(1);

  private static final int PARTS = 5;
  private static final String ONE_FOLLOWER = "one-follower";

  public CellPlan {
    workloads = List.copyOf(workloads);
    if (workloads.isEmpty()) {
      throw new IllegalArgumentException("no workload");
    }
    if (protocol != Protocol.STELE) {
      requireSupported(protocol, workloads, fault, oneFollower);
    }
    if (!fault.fits(workloads)) {
      throw new IllegalArgumentException(
          "the fault " + fault.id() + " needs a controller or lock workload, and no --secure");
    }
    if (nodes < MIN_NODES || nodes > MAX_NODES) {
      throw new IllegalArgumentException(
          "a cluster must have " + MIN_NODES + " to " + MAX_NODES + " nodes, not " + nodes);
    }
    if (duration.compareTo(MIN) < 0 || duration.compareTo(MAX) > 0) {
      throw new IllegalArgumentException(
          "the duration must be "
              + MIN.toSeconds()
              + " s to "
              + MAX.toSeconds()
              + " s, not "
              + duration.toSeconds()
              + " s");
    }
  }

  private static void requireSupported(
      Protocol protocol, List<Workloads> workloads, Faults fault, boolean oneFollower) {
    String refused = "--protocol " + protocol.id() + " cannot be combined with ";
    for (Workloads workload : workloads) {
      if (!protocol.workloads().contains(workload)) {
        throw new IllegalArgumentException(
            refused
                + (workload.needsSecurity() ? "--secure" : "the workload " + workload.id())
                + "; its workloads are "
                + protocol.workloads().stream()
                    .map(Workloads::id)
                    .collect(Collectors.joining(", ")));
      }
    }
    if (fault.needsOlderServers()) {
      throw new IllegalArgumentException(refused + "the fault " + fault.id());
    }
    if (oneFollower) {
      throw new IllegalArgumentException(refused + "--" + ONE_FOLLOWER);
    }
  }

  /** A test run whose clients know all nodes, and use Stele's own protocol. */
  public CellPlan(
      int nodes, List<Workloads> workloads, Faults fault, Duration duration, long seed) {
    this(nodes, workloads, fault, duration, seed, false, Protocol.STELE);
  }

  /** The same test run with clients that know only one follower. */
  public CellPlan throughOneFollower() {
    return new CellPlan(nodes, workloads, fault, duration, seed, true, protocol);
  }

  /** The same test run through another protocol. */
  public CellPlan through(Protocol other) {
    return new CellPlan(nodes, workloads, fault, duration, seed, oneFollower, other);
  }

  /** Whether the cluster takes TLS only, and serves only callers that have a permission. */
  public boolean isSecure() {
    return workloads.stream().anyMatch(Workloads::needsSecurity);
  }

  /** The unique name of the test run's files. */
  public String name() {
    boolean all = workloads.containsAll(Matrix.OPEN);
    String who =
        all
            ? isSecure() ? "all-secure" : "all"
            : workloads.stream().map(Workloads::id).collect(Collectors.joining("+"));
    String size = variant().map(name -> name + "-").orElse("") + nodes;
    return fault.id() + "-" + who + "-" + size + "n-" + duration.toSeconds() + "s-seed" + seed;
  }

  /** The test run encoded as one word, for {@link #parse}. */
  public String word() {
    String who = workloads.stream().map(Workloads::id).collect(Collectors.joining("+"));
    String word = nodes + "/" + who + "/" + fault.id() + "/" + duration.toSeconds() + "/" + seed;
    return variant().map(name -> word + "/" + name).orElse(word);
  }

  /** How its clients differ from the usual ones. */
  private Optional<String> variant() {
    if (oneFollower) {
      return Optional.of(ONE_FOLLOWER);
    }
    return protocol == Protocol.STELE ? Optional.empty() : Optional.of(protocol.id());
  }

  /**
   * Parses a {@link #word}.
   *
   * @throws IllegalArgumentException if it is invalid
   */
  public static CellPlan parse(String word) {
    String[] parts = word.split("/", -1);
    boolean oneFollower = parts.length == PARTS + 1 && parts[PARTS].equals(ONE_FOLLOWER);
    boolean etcd = parts.length == PARTS + 1 && parts[PARTS].equals(Protocol.ETCD.id());
    if (parts.length != PARTS && !oneFollower && !etcd) {
      throw new IllegalArgumentException("no cell: " + word);
    }
    List<Workloads> workloads = new ArrayList<>();
    Arrays.stream(parts[1].split("\\+", -1)).map(Workloads::named).forEach(workloads::add);
    return new CellPlan(
        Integer.parseInt(parts[0]),
        workloads,
        Faults.named(parts[2]),
        Duration.ofSeconds(Long.parseLong(parts[3])),
        Long.parseLong(parts[4]),
        oneFollower,
        etcd ? Protocol.ETCD : Protocol.STELE);
  }

  /** Selects the test runs. */
  public static final class Matrix {
    /** Those that need no secure cluster. */
    static final List<Workloads> OPEN =
        Arrays.stream(Workloads.values()).filter(each -> !each.needsSecurity()).toList();

    private static final Duration SMOKE = Duration.ofSeconds(10);
    private static final Duration LONG = Duration.ofMinutes(20);
    private static final Duration ASKED = Duration.ofSeconds(30);
    private static final int LONG_SEEDS = 3;
    private static final int NODES = 3;

    /** Some operators run five nodes, and there a minority is more than one. */
    private static final int MORE_NODES = 5;

    private final @Nullable Integer nodes;
    private final List<Workloads> workloads;
    private final @Nullable List<Faults> faults;
    private final @Nullable Duration duration;
    private final long seed;

    private Matrix(
        @Nullable Integer nodes,
        List<Workloads> workloads,
        @Nullable List<Faults> faults,
        @Nullable Duration duration,
        long seed) {
      this.nodes = nodes;
      this.workloads = workloads;
      this.faults = faults;
      this.duration = duration;
      this.seed = seed;
    }

    /**
     * The test runs for a command's options; an option that is not given is null.
     *
     * @param nodes of each cluster
     * @param workloads comma-separated names
     * @param faults comma-separated names
     * @param secure whether clusters require TLS and enforce permissions
     * @throws IllegalArgumentException if there is no such workload or fault
     */
    public static Matrix of(
        @Nullable Integer nodes,
        @Nullable String workloads,
        @Nullable String faults,
        @Nullable Duration duration,
        boolean secure,
        long seed) {
      List<Workloads> asked = new ArrayList<>();
      if (workloads == null) {
        asked.addAll(OPEN);
      } else {
        Arrays.stream(workloads.split(",", -1))
            .distinct()
            .map(Workloads::named)
            .forEach(asked::add);
      }
      if (secure && !asked.contains(Workloads.RIGHTS)) {
        asked.add(Workloads.RIGHTS);
      }
      List<Faults> striking = null;
      if (faults != null) {
        striking = Arrays.stream(faults.split(",", -1)).distinct().map(Faults::named).toList();
      }
      return new Matrix(nodes, asked, striking, duration, seed);
    }

    /** A test run for each requested fault. */
    public List<CellPlan> asked() {
      return cells(NODES, faults == null ? List.of(Faults.NONE) : faults, ASKED, seed);
    }

    /** A test run for each fault that is fast enough for a smoke test. */
    public List<CellPlan> smoke(Sandbox sandbox) {
      return cells(
          NODES,
          faults == null ? possible(sandbox).stream().filter(Faults::isQuick).toList() : faults,
          SMOKE,
          seed);
    }

    /**
     * Every fault for several seeds, one seed after the other; the last seed has larger clusters.
     */
    public List<CellPlan> everything(Sandbox sandbox) {
      List<CellPlan> all = new ArrayList<>();
      for (int i = 1; i <= LONG_SEEDS; i++) {
        int standard = i < LONG_SEEDS ? NODES : MORE_NODES;
        all.addAll(
            cells(standard, faults == null ? possible(sandbox) : faults, LONG, seed + i - 1));
      }
      return all;
    }

    private List<Faults> possible(Sandbox sandbox) {
      return Arrays.stream(Faults.values())
          .filter(fault -> fault.isPossibleIn(sandbox) && fault.fits(workloads))
          .toList();
    }

    /** Options that are not given have their standard values. */
    private List<CellPlan> cells(
        int standardNodes, List<Faults> striking, Duration standardDuration, long of) {
      int size = nodes == null ? standardNodes : nodes;
      Duration each = duration == null ? standardDuration : duration;
      return striking.stream()
          .map(fault -> new CellPlan(size, possibleUnder(fault), fault, each, of))
          .toList();
    }

    /** A cluster of an older release does not support permissions. */
    private List<Workloads> possibleUnder(Faults fault) {
      return fault.needsOlderServers()
          ? workloads.stream().filter(each -> !each.needsSecurity()).toList()
          : workloads;
    }
  }
}
