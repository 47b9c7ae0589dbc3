// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.application.Application;
import java.time.Duration;
import java.util.Locale;

/** The rows of the comparison, in the order in which they are measured. */
public enum Row {
  FIRST_CALL("a new client's first put", Kind.NEW_CLUSTER, 1, Unit.P50_MILLIS),
  FIRST_PUTS("put, 20 a second on new nodes", Kind.NEW_CLUSTER, 1, Unit.P50_MILLIS),
  FIRST_EVENTS("watch delay during those puts", Kind.NEW_CLUSTER, 1, Unit.P50_MILLIS),
  FIRST_RENEWALS("lease renewal during those puts", Kind.NEW_CLUSTER, 1, Unit.P50_MILLIS),
  LIGHT_MEMORY("RSS of a node at light load", Kind.NEW_CLUSTER, 0, Unit.MEGABYTES),
  /** The leader is killed. A follower has never run the code that only leaders need. */
  FIRST_TERM("put, 20 a second at a new leader", Kind.NEW_LEADER, 1, Unit.P50_MILLIS),
  PUT_1("put, 1 client", Kind.PUT, 1, Unit.P50_MILLIS),
  PUT_64("put, 64 clients", Kind.PUT, 64, Unit.OPERATIONS),
  PUT_512("put, 512 clients", Kind.PUT, 512, Unit.OPERATIONS),
  PUT_1000("put, 1,000 clients", Kind.PUT, 1_000, Unit.OPERATIONS),
  /** After the writes, before other rows fill the heaps. */
  MEMORY("RSS of a node after the put rows", Kind.MEMORY, 0, Unit.MEGABYTES),
  FOLLOWER_PUT_1("put through a follower, 1 client", Kind.PUT, 1, Unit.P50_MILLIS),
  FOLLOWER_PUT_64("put through a follower, 64 clients", Kind.PUT, 64, Unit.OPERATIONS),
  TLS_PUT_1("put over TLS, 1 client", Kind.PUT, 1, Unit.P50_MILLIS),
  TLS_PUT_64("put over TLS, 64 clients", Kind.PUT, 64, Unit.OPERATIONS),
  GET_1("linearizable get, 1 client", Kind.GET, 1, Unit.P50_MILLIS),
  GET_64("linearizable get, 64 clients", Kind.GET, 64, Unit.OPERATIONS),
  GET_512("linearizable get, 512 clients", Kind.GET, 512, Unit.OPERATIONS),
  LOCAL_GET_64("local get, 64 clients", Kind.LOCAL_GET, 64, Unit.OPERATIONS),
  MIX_64("mix 80/20, 64 clients", Kind.MIX, 64, Unit.OPERATIONS),
  TXN_64("transaction, 64 clients", Kind.TRANSACTION, 64, Unit.OPERATIONS),
  WATCH_DELAY("watch delay, 100 watchers at 200 puts/s", Kind.WATCH, 100, Unit.P99_MILLIS),
  WATCH_RATE("watch, 100 watchers, saturated", Kind.WATCH, 100, Unit.EVENTS),
  LOCK_1("lock and unlock, 1 client", Kind.LOCK, 1, Unit.P50_MILLIS),
  LOCK_8("lock hand-over among 8 clients", Kind.LOCK, Application.CONTENDERS, Unit.MILLIS),
  EMBEDDED_START("embedded node: JVM start to first put", Kind.EMBEDDED, 1, Unit.MILLIS),
  EMBEDDED_CPU("embedded node: CPU time until then", Kind.EMBEDDED, 1, Unit.MILLIS),
  EMBEDDED_MEMORY("embedded node: RSS then", Kind.EMBEDDED, 1, Unit.MEGABYTES),
  LEASE_RENEWALS("lease renewals, 1,000 leases", Kind.LEASE, 8, Unit.RENEWALS),
  CLAIMS("claims, 50 claimers, a pool of 10,000", Kind.CLAIM, 50, Unit.CLAIMS),
  /** Fewer conflicts for systems whose clients choose the item. */
  CLAIMS_SPREAD("claims, on etcd among the first 100", Kind.CLAIM, 50, Unit.CLAIMS),
  KUBE_CREATE("synthetic Kubernetes: create 10,000 objects", Kind.KUBERNETES, 64, Unit.MILLIS),
  KUBE_LIST("synthetic Kubernetes: list in pages of 500", Kind.KUBERNETES, 1, Unit.MILLIS),
  TLS_KUBE_LIST("synthetic Kubernetes: list them over TLS", Kind.KUBERNETES, 1, Unit.MILLIS),
  KUBE_CACHE("synthetic Kubernetes: fill a watch cache", Kind.KUBERNETES, 1, Unit.MILLIS),
  DELAY_FOLLOWER_GET_1("60 ms apart: get at a follower", Kind.GET, 1, Unit.ROUND_TRIPS),
  DELAY_GET_16("60 ms apart: 16 readers at the leader", Kind.GET, 16, Unit.ROUND_TRIPS),
  DELAY_FOLLOWER_GET_16("60 ms apart: 16 readers at a follower", Kind.GET, 16, Unit.ROUND_TRIPS),
  DELAY_FOLLOWER_RENEWAL("60 ms apart: renewal at a follower", Kind.LEASE, 1, Unit.ROUND_TRIPS),
  /** Covers all rows since the warm-up, through all clients of the cluster. */
  GC_PAUSE("longest GC pause under load", Kind.GC_PAUSE, 0, Unit.MILLIS),
  FAILOVER("failover, kill -9 of the leader", Kind.FAILOVER, 64, Unit.MILLIS),
  RESTART("restart of one node", Kind.RESTART, 0, Unit.MILLIS),
  /** Last, because the data would slow down any later row. */
  LARGE_MEMORY("RSS of a node with a large store", Kind.LARGE_STORE, 16, Unit.MEGABYTES);

  /** Between any two nodes, in the rows with a delay. */
  static final Duration ROUND_TRIP = Duration.ofMillis(60);

  /**
   * When a row runs in the life of a cluster. Only those in {@link #LOAD} are run by each client.
   */
  enum Stage {
    BEFORE_WARMUP,
    LOAD,
    AFTER_LOAD
  }

  enum Kind {
    NEW_CLUSTER,
    NEW_LEADER,
    PUT,
    MEMORY,
    GET,
    LOCAL_GET,
    MIX,
    TRANSACTION,
    WATCH,
    LOCK,
    EMBEDDED,
    LEASE,
    CLAIM,
    KUBERNETES,
    GC_PAUSE,
    FAILOVER,
    RESTART,
    LARGE_STORE
  }

  /** What a row's result measures. */
  enum Unit {
    OPERATIONS("ops/s"),
    EVENTS("events/s"),
    RENEWALS("renewals/s"),
    CLAIMS("claims/s"),
    P50_MILLIS("p50 ms"),
    P99_MILLIS("p99 ms"),
    MILLIS("ms"),
    /** The median latency divided by {@link #ROUND_TRIP}. */
    ROUND_TRIPS("round trips"),
    MEGABYTES("MB");

    final String text;

    Unit(String text) {
      this.text = text;
    }

    /** Whether it is a throughput, so that a higher value is better. */
    boolean isRate() {
      return text.endsWith("/s");
    }
  }

  final String title;
  final Kind kind;

  /** The number of clients, each with one operation in flight; for watch rows, of watchers. */
  final int clients;

  final Unit unit;

  Row(String title, Kind kind, int clients, Unit unit) {
    this.title = title;
    this.kind = kind;
    this.clients = clients;
    this.unit = unit;
  }

  /** Its name for {@code --only} and in CSV, for instance {@code put-512}. */
  String id() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  Stage stage() {
    return switch (kind) {
      case NEW_CLUSTER, NEW_LEADER -> Stage.BEFORE_WARMUP;
      case GC_PAUSE, FAILOVER, RESTART, LARGE_STORE -> Stage.AFTER_LOAD;
      default -> Stage.LOAD;
    };
  }

  /** Whether it is compared with Curator instead of etcd. */
  boolean isOfApplication() {
    return kind == Kind.LOCK || kind == Kind.EMBEDDED;
  }

  boolean needsTls() {
    return this == TLS_PUT_1 || this == TLS_PUT_64 || this == TLS_KUBE_LIST;
  }

  boolean usesFollower() {
    return this == FOLLOWER_PUT_1
        || this == FOLLOWER_PUT_64
        || (hasDelay() && this != DELAY_GET_16);
  }

  /** Whether it runs on a cluster of its own, with a delay between the nodes. */
  boolean hasDelay() {
    return unit == Unit.ROUND_TRIPS;
  }

  /** Whether it describes the servers, so that a cluster has one result for all of its clients. */
  boolean isPerCluster() {
    return stage() != Stage.LOAD || this == MEMORY;
  }
}
