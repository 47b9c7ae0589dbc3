// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import java.util.Arrays;
import java.util.Locale;
import java.util.Optional;

/** The rows of the comparison, in the order in which they are measured. */
public enum Row {
  /** These run first: neither the cluster nor the client is warmed up. */
  FIRST_CALL("a new client's first put", Kind.FIRST_SECONDS, 1, Figure.P50_MILLIS),
  FIRST_PUTS("put, 20 a second on new nodes", Kind.FIRST_SECONDS, 1, Figure.P50_MILLIS),
  FIRST_EVENTS("watch delay during those puts", Kind.FIRST_SECONDS, 1, Figure.P50_MILLIS),
  FIRST_RENEWALS("lease renewal during those puts", Kind.FIRST_RENEWALS, 1, Figure.P50_MILLIS),
  LIGHT_MEMORY("memory of a node at light load", Kind.LIGHT_MEMORY, 0, Figure.MEGABYTES),
  /** The leader is killed. A follower has never run the code that only leaders need. */
  FIRST_TERM("put, 20 a second at a new leader", Kind.FIRST_TERM, 1, Figure.P50_MILLIS),
  PUT_1("put, 1 client", Kind.PUT, 1, Figure.P50_MILLIS),
  PUT_64("put, 64 clients", Kind.PUT, 64, Figure.PER_SECOND),
  PUT_512("put, 512 clients", Kind.PUT, 512, Figure.PER_SECOND),
  PUT_1000("put, 1,000 clients", Kind.PUT, 1_000, Figure.PER_SECOND),
  /** After the writes, before other rows fill the heaps. */
  MEMORY("memory of a node after the put rows", Kind.MEMORY, 0, Figure.MEGABYTES),
  GET_1("linearizable get, 1 client", Kind.GET, 1, Figure.P50_MILLIS),
  GET_64("linearizable get, 64 clients", Kind.GET, 64, Figure.PER_SECOND),
  GET_512("linearizable get, 512 clients", Kind.GET, 512, Figure.PER_SECOND),
  LOCAL_GET_64("local get, 64 clients", Kind.LOCAL_GET, 64, Figure.PER_SECOND),
  MIX_64("mix 80/20, 64 clients", Kind.MIX, 64, Figure.PER_SECOND),
  TXN_64("transaction, 64 clients", Kind.TRANSACTION, 64, Figure.PER_SECOND),
  WATCH_DELAY("watch, 100 watchers at 200 puts/s, delay", Kind.WATCH_DELAY, 100, Figure.P99_MILLIS),
  WATCH_RATE("watch, 100 watchers, saturated", Kind.WATCH_RATE, 100, Figure.EVENTS_PER_SECOND),
  LEASE_RENEWALS("lease renewals, 1,000 leases", Kind.LEASE, 8, Figure.RENEWALS_PER_SECOND),
  CLAIMS("claims, 50 claimers, a pool of 10,000", Kind.CLAIM, 50, Figure.CLAIMS_PER_SECOND),
  /** Fewer conflicts for systems whose clients choose the item. */
  CLAIMS_SPREAD(
      "the same, peers pick one of the first 100", Kind.CLAIM, 50, Figure.CLAIMS_PER_SECOND),
  KUBE_CREATE("Kubernetes requests: create 10,000 objects", Kind.KUBERNETES, 64, Figure.MILLIS),
  KUBE_LIST("Kubernetes requests: list 10,000 in pages of 500", Kind.KUBERNETES, 1, Figure.MILLIS),
  KUBE_CACHE("Kubernetes requests: fill a watch cache", Kind.KUBERNETES, 1, Figure.MILLIS),
  /** Covers all rows since the warm-up, through all clients of the cluster. */
  GC_PAUSE("longest GC pause under load", Kind.GC_PAUSE, 0, Figure.MILLIS),
  FAILOVER("failover, kill -9 of the leader", Kind.FAILOVER, 64, Figure.MILLIS),
  RESTART("restart of one node", Kind.RESTART, 0, Figure.MILLIS);

  /** The type of measurement. */
  public enum Kind {
    FIRST_SECONDS(Ability.WATCH),
    FIRST_RENEWALS(Ability.LEASE),
    LIGHT_MEMORY(Ability.WATCH),
    FIRST_TERM(Ability.WATCH),
    PUT(Ability.PUT),
    MEMORY(Ability.PUT),
    GET(Ability.LINEARIZABLE_GET),
    LOCAL_GET(Ability.LOCAL_GET),
    MIX(Ability.LINEARIZABLE_GET),
    TRANSACTION(Ability.TRANSACTION),
    WATCH_DELAY(Ability.WATCH),
    WATCH_RATE(Ability.WATCH),
    LEASE(Ability.LEASE),
    CLAIM(Ability.CLAIM),
    KUBERNETES(Ability.KUBERNETES),
    GC_PAUSE(Ability.GC_LOG),
    FAILOVER(Ability.FAULTS),
    RESTART(Ability.FAULTS);

    private final Ability needed;

    Kind(Ability needed) {
      this.needed = needed;
    }
  }

  private final String title;
  private final Kind kind;
  private final int clients;
  private final Figure figure;

  Row(String title, Kind kind, int clients, Figure figure) {
    this.title = title;
    this.kind = kind;
    this.clients = clients;
    this.figure = figure;
  }

  /** Its name for {@code --only} and in CSV, for instance {@code put-512}. */
  public String id() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /** Its human-readable title. */
  public String title() {
    return title;
  }

  /** The title with the settings of the run, for tables. */
  public String title(int restartKeys) {
    return this == RESTART
        ? String.format(Locale.ROOT, "%s with %,d keys", title, restartKeys)
        : title;
  }

  /** The type of measurement. */
  public Kind kind() {
    return kind;
  }

  /** The number of clients, each with one operation in flight; for watch rows, of watchers. */
  public int clients() {
    return clients;
  }

  /** The metric that is compared. */
  public Figure figure() {
    return figure;
  }

  /** What a contender must support. */
  public Ability needed() {
    return kind.needed;
  }

  /** Whether it is measured before the warm-up. */
  public boolean isFirst() {
    return kind == Kind.FIRST_SECONDS
        || kind == Kind.FIRST_RENEWALS
        || kind == Kind.LIGHT_MEMORY
        || kind == Kind.FIRST_TERM;
  }

  /** Whether it measures recovery after a node is killed. */
  public boolean isFault() {
    return needed() == Ability.FAULTS;
  }

  /** Whether it describes the servers, so that a cluster has one result for all of its clients. */
  boolean isPerCluster() {
    return isFirst() || isFault() || this == MEMORY || this == GC_PAUSE;
  }

  /** The row of this name. */
  public static Optional<Row> of(String id) {
    return Arrays.stream(values()).filter(row -> row.id().equals(id)).findFirst();
  }

  /** The metric by which a row is compared. */
  public enum Figure {
    PER_SECOND("ops/s", true),
    EVENTS_PER_SECOND("events/s", true),
    RENEWALS_PER_SECOND("renewals/s", true),
    CLAIMS_PER_SECOND("claims/s", true),
    P50_MILLIS("p50 ms", false),
    P99_MILLIS("p99 ms", false),
    MILLIS("ms", false),
    MEGABYTES("MB", false);

    private final String unit;
    private final boolean moreIsBetter;

    Figure(String unit, boolean moreIsBetter) {
      this.unit = unit;
      this.moreIsBetter = moreIsBetter;
    }

    /** Its unit, without commas. */
    public String unit() {
      return unit;
    }

    /** Whether a higher value is better. */
    public boolean moreIsBetter() {
      return moreIsBetter;
    }
  }
}
