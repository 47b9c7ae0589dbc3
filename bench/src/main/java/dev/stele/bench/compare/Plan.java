// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.compare.Plan.ClusterRun.Drive;
import dev.stele.bench.compare.Plan.ClusterRun.Step;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The settings of a comparison.
 *
 * @param rounds how many turns each contender has
 * @param rows the rows to measure
 * @param directory for the clusters' data while they run
 */
public record Plan(Plan.Times times, int rounds, List<Row> rows, Path directory) {
  /** The most rounds. */
  public static final int ROUNDS_MAX = 20;

  /** Checks the ranges; the message of the exception is for people. */
  public Plan {
    if (rounds < 1 || rounds > ROUNDS_MAX) {
      throw new IllegalArgumentException(
          "rounds must be between 1 and " + ROUNDS_MAX + ", but is " + rounds);
    }
    if (rows.isEmpty()) {
      throw new IllegalArgumentException("no row is selected");
    }
    rows = List.copyOf(rows);
  }

  /**
   * The turns, in the order A B C A B C. Contenders of the same cluster share a turn. The baselines
   * have one turn, at the end of the first round.
   */
  List<ClusterRun> turns(List<Contender> contenders) {
    List<ClusterRun> turns = new ArrayList<>();
    for (int round = 1; round <= rounds; round++) {
      add(turns, contenders, round, false);
      if (round == 1) {
        add(turns, contenders, round, true);
      }
    }
    return turns;
  }

  private void add(List<ClusterRun> turns, List<Contender> contenders, int round, boolean limits) {
    Map<String, List<Drive>> clusters = new LinkedHashMap<>();
    for (Contender contender : contenders) {
      List<Row> able = rows(contender);
      if (Names.isLimit(contender.name()) == limits
          && contender.missing().isEmpty()
          && !able.isEmpty()) {
        clusters
            .computeIfAbsent(contender.cluster(), name -> new ArrayList<>())
            .add(new Drive(contender, able));
      }
    }
    clusters.values().forEach(drives -> turns.add(new ClusterRun(round, drives, limits)));
  }

  /** The rows that this contender supports. */
  List<Row> rows(Contender contender) {
    boolean limit = Names.isLimit(contender.name());
    return rows.stream()
        .filter(row -> contender.abilities().contains(row.needed()))
        .filter(row -> !limit || row.kind() == Row.Kind.PUT)
        // These servers are those of the other client, which measures their start and their kills.
        .filter(row -> !(row.isFault() || row.isFirst()) || !isSecond(contender))
        // The new client of these rows knows no TLS.
        .filter(row -> !row.isFirst() || !Names.isSecured(contender.name()))
        .toList();
  }

  private static boolean isSecond(Contender contender) {
    return contender.name().equals(Names.STELE_RAW);
  }

  /** How long these turns take, roughly. */
  Duration estimate(List<ClusterRun> turns) {
    Duration sum = Duration.ZERO;
    for (ClusterRun turn : turns) {
      sum = sum.plus(times.estimateAround(turn));
      for (Step step : turn.steps()) {
        sum = sum.plus(times.estimate(step.row()));
      }
    }
    return sum;
  }

  /**
   * The durations of a comparison.
   *
   * @param warmup load of all rows before the first one, for servers that are native programs
   * @param jvmWarmup the same for servers on JVMs
   * @param limitWarmup the same for baselines
   * @param row measured time of a row
   * @param single measured time of a row with one client
   * @param settle load before the measured time of a row, not measured
   * @param first seconds of a new cluster, before the warm-up
   * @param kills of leaders in the failover row
   * @param restartKeys number of keys when a node is restarted
   */
  public record Times(
      Duration warmup,
      Duration jvmWarmup,
      Duration limitWarmup,
      Duration row,
      Duration single,
      Duration settle,
      Duration first,
      int kills,
      int restartKeys) {
    /** For figures to publish. */
    public static final Times FULL =
        new Times(
            seconds(40),
            seconds(100),
            seconds(20),
            seconds(5),
            seconds(4),
            millis(500),
            seconds(30),
            2,
            200_000);

    /** For a quick look. */
    public static final Times QUICK =
        new Times(
            seconds(12),
            seconds(24),
            seconds(8),
            seconds(3),
            seconds(3),
            millis(300),
            seconds(8),
            1,
            20_000);

    /** The most keys of a restart: they have six digits. */
    public static final int RESTART_KEYS_MAX = 1_000_000;

    // Rough times of a cluster of three on two cores, for estimates.
    private static final Duration START = seconds(8);
    private static final Duration STOP = seconds(2);
    private static final Duration KILL = seconds(6);
    private static final int KEYS_PER_SECOND = 10_000;

    /**
     * The same with another number of keys in the restart row.
     *
     * @throws IllegalArgumentException when it is not between 1 and {@link #RESTART_KEYS_MAX}
     */
    public Times withRestartKeys(int keys) {
      if (keys < 1 || keys > RESTART_KEYS_MAX) {
        throw new IllegalArgumentException(
            "restart-keys must be between 1 and " + RESTART_KEYS_MAX + ", but is " + keys);
      }
      return new Times(warmup, jvmWarmup, limitWarmup, row, single, settle, first, kills, keys);
    }

    /** How long {@code turn} warms up. */
    Duration warmup(ClusterRun turn) {
      if (turn.limit()) {
        return limitWarmup;
      }
      return turn.isOnJvm() ? jvmWarmup : warmup;
    }

    /** The measured time of {@code row}. */
    Duration measured(Row row) {
      if (row == Row.FIRST_TERM) {
        return first.dividedBy(3);
      }
      return row.clients() == 1 ? single : this.row;
    }

    /** How long a row takes, roughly. */
    Duration estimate(Row row) {
      return switch (row.kind()) {
        // One run has the figures of all these rows.
        case FIRST_SECONDS -> row == Row.FIRST_CALL ? first : Duration.ZERO;
        case FIRST_RENEWALS, MEMORY -> Duration.ZERO;
        case FIRST_TERM -> KILL.plus(measured(row));
        case FAILOVER -> KILL.multipliedBy(kills);
        case RESTART -> START.plus(seconds(restartKeys / KEYS_PER_SECOND));
        default -> measured(row).plus(settle);
      };
    }

    /** How long a turn takes without its rows, roughly. */
    Duration estimateAround(ClusterRun turn) {
      return START.plus(STOP).plus(warmup(turn));
    }

    private static Duration seconds(long count) {
      return Duration.ofSeconds(count);
    }

    private static Duration millis(long count) {
      return Duration.ofMillis(count);
    }
  }

  /**
   * One turn: a cluster that starts on empty data, and the contenders that use it.
   *
   * @param round from 1
   * @param drives in the order in which they are measured; at least one, all of the same cluster
   * @param limit whether it is a baseline, which has a shorter turn
   */
  record ClusterRun(int round, List<Drive> drives, boolean limit) {
    /** Keeps its own list. */
    ClusterRun {
      drives = List.copyOf(drives);
    }

    /** A contender and its rows. */
    record Drive(Contender contender, List<Row> rows) {
      /** Keeps its own list. */
      Drive {
        rows = List.copyOf(rows);
      }

      String name() {
        return contender.name();
      }

      private Stream<Step> steps(Predicate<Row> chosen) {
        return rows.stream().filter(chosen).map(row -> new Step(this, row));
      }
    }

    /** A row of one of the drives. */
    record Step(Drive drive, Row row) {}

    /** The contender that starts the cluster. */
    Contender starter() {
      return drives.get(0).contender();
    }

    /** The name of its servers. */
    String name() {
      return starter().cluster();
    }

    boolean isOnJvm() {
      return starter().isOnJvm();
    }

    boolean isOf(Contender contender) {
      return drives.stream().anyMatch(drive -> drive.contender() == contender);
    }

    /** The other contenders that use the cluster. */
    List<String> othersThan(Contender contender) {
      return drives.stream()
          .filter(drive -> drive.contender() != contender)
          .map(Drive::name)
          .toList();
    }

    /**
     * What is measured, in order: first what needs new nodes, and last what kills them. The warm-up
     * is before the first step that is not {@link Row#isFirst}.
     */
    List<Step> steps() {
      return Stream.<Predicate<Row>>of(
              Row::isFirst, row -> !row.isFirst() && !row.isFault(), Row::isFault)
          .flatMap(chosen -> drives.stream().flatMap(drive -> drive.steps(chosen)))
          .toList();
    }
  }

  /** The names of the contenders that have goals. */
  public static final class Names {
    /** Stele through its client library. */
    public static final String STELE = "stele";

    /** Stele with one RPC an operation. */
    public static final String STELE_RAW = "stele (one RPC a call)";

    /** etcd through its gRPC methods. */
    public static final String ETCD = "etcd";

    /** {@link #STELE} with TLS everywhere. */
    public static final String STELE_TLS = "stele (TLS)";

    /** {@link #STELE_TLS} where each call needs a permission. */
    public static final String STELE_PERMISSIONS = "stele (permissions)";

    /** {@link #ETCD} with TLS everywhere. */
    public static final String ETCD_TLS = "etcd (TLS)";

    /** ZooKeeper through its own client. */
    public static final String ZOOKEEPER = "zookeeper";

    private Names() {}

    /** Whether the contender of this name is a baseline. */
    public static boolean isLimit(String name) {
      return !isStele(name) && !name.equals(ETCD) && !name.equals(ZOOKEEPER) && !isSecured(name);
    }

    /** Whether it uses TLS. Such contenders run only when they are named. */
    public static boolean isSecured(String name) {
      return List.of(STELE_TLS, STELE_PERMISSIONS, ETCD_TLS).contains(name);
    }

    /** Whether it is Stele. */
    public static boolean isStele(String name) {
      return name.equals(STELE) || name.equals(STELE_RAW);
    }

    /** The name for options and files, for instance {@code stele-one-rpc-a-call}. */
    public static String id(String name) {
      return name.toLowerCase(Locale.ROOT).replaceAll("[^a-z0-9]+", "-").replaceAll("-$", "");
    }

    /** Whether {@code asked} is this name, or its id. */
    public static boolean match(String name, String asked) {
      return name.equals(asked) || id(name).equals(asked);
    }
  }
}
