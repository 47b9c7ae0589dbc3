// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.transport.DiscoveredNodes.Term;
import dev.stele.proto.v1.ResponseHeader;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * All endpoints of the cluster, and which one leads. Thread-safe; {@link #pick} takes no lock.
 *
 * <p>The configured endpoints are tried in order, starting at a random one. Endpoints that only the
 * cluster has named are used if they lead, or if no configured one works: their addresses may not
 * be reachable from this side of a proxy.
 */
public final class Endpoints {

  private static final long CLOSE_NANOS = TimeUnit.SECONDS.toNanos(5);

  private final List<EndpointConnection> configured;
  private final DiscoveredNodes nodes;
  private final Map<String, EndpointConnection> byAddress = new ConcurrentHashMap<>();
  private final ChannelFactory factory;
  private final Scheduler scheduler;
  private final int first;
  private volatile @Nullable Leader leader;
  private volatile Others others = new Others(List.of(), List.of());
  private volatile boolean prepared;
  private boolean closed;

  /** Nodes that are not configured, made from the addresses that the cluster named. */
  private record Others(List<String> discovered, List<EndpointConnection> endpoints) {}

  /** The leader's endpoint in {@code term}, according to the responses so far. */
  private record Leader(EndpointConnection endpoint, Term term) {}

  /**
   * Endpoints with their own connections. What they learn about the nodes is shared through {@code
   * nodes}.
   */
  public Endpoints(
      List<String> addresses, DiscoveredNodes nodes, ChannelFactory factory, Scheduler scheduler) {
    this.nodes = nodes;
    this.factory = factory;
    this.scheduler = scheduler;
    this.configured =
        addresses.stream()
            .map(address -> new EndpointConnection(address, factory, scheduler))
            .toList();
    configured.forEach(endpoint -> byAddress.put(endpoint.address(), endpoint));
    this.first = (int) (scheduler.random() * configured.size());
  }

  /** Loads the transport, at the first call. */
  public void prepare() {
    if (!prepared) {
      configured.get(first).prepare();
      prepared = true;
    }
  }

  /** How many endpoints can be tried. */
  public int size() {
    return configured.size() + others().size();
  }

  private List<EndpointConnection> others() {
    List<String> discovered = nodes.addresses();
    Others known = others;
    if (known.discovered() != discovered) {
      known = new Others(discovered, linksBeyondConfigured(discovered));
      others = known;
    }
    return known.endpoints();
  }

  private List<EndpointConnection> linksBeyondConfigured(List<String> discovered) {
    List<EndpointConnection> endpoints = new ArrayList<>();
    for (String address : discovered) {
      EndpointConnection endpoint = learned(address);
      if (endpoint != null && !configured.contains(endpoint)) {
        endpoints.add(endpoint);
      }
    }
    return List.copyOf(endpoints);
  }

  /**
   * Returns the best endpoint for the next attempt.
   *
   * @param avoid the endpoint where the last attempt failed; null if there is none
   */
  public EndpointConnection pick(Route route, @Nullable EndpointConnection avoid, long nowNanos) {
    Leader known = route == Route.LEADER ? leader() : null;
    if (known != null && known.endpoint != avoid && isWorthTrying(known.endpoint, nowNanos)) {
      return known.endpoint;
    }
    EndpointConnection best = null;
    List<EndpointConnection> beyond = others();
    for (int i = 0; i < configured.size() + beyond.size(); i++) {
      EndpointConnection endpoint =
          i < configured.size()
              ? configured.get((first + i) % configured.size())
              : beyond.get(i - configured.size());
      if (endpoint == avoid) {
        continue;
      }
      if (!endpoint.isBackingOff(nowNanos)) {
        return endpoint;
      }
      if (best == null || endpoint.backsOffForNanos(nowNanos) < best.backsOffForNanos(nowNanos)) {
        best = endpoint;
      }
    }
    return best != null ? best : configured.get(first);
  }

  /** The term of the newest known leader. */
  Term term() {
    Leader known = leader();
    return known == null ? Term.UNKNOWN : known.term;
  }

  boolean isConfigured(EndpointConnection endpoint) {
    return configured.contains(endpoint);
  }

  /** The configured endpoints in this client's order, and then the discovered ones. */
  List<EndpointConnection> all() {
    List<EndpointConnection> all = new ArrayList<>(configured);
    Collections.rotate(all, -first);
    all.addAll(others());
    return all;
  }

  /** Whether the cluster has named more than one node. A relay names only itself. */
  boolean hasDiscoveredSeveral() {
    return nodes.addresses().size() > 1;
  }

  /**
   * The endpoints that are worth trying although {@code reached} responds. The addresses that the
   * cluster names are among them only if it is one: behind a proxy they may not even resolve.
   */
  public List<EndpointConnection> reachableLike(EndpointConnection reached) {
    return nodes.addresses().contains(reached.address()) ? all() : configured;
  }

  /** Whether a new client is about to learn of the other nodes. */
  public boolean isDiscovering() {
    return nodes.isFirstLookupPending();
  }

  /** Avoids a node that allows this caller no further connection. */
  public void hasNoRoom(EndpointConnection full, long nowNanos) {
    full.failedLastingly(nowNanos);
  }

  /**
   * A leader whose address only the cluster has named gets one chance while a configured endpoint
   * works. Behind a tunnel, each further attempt would cost a connect timeout.
   */
  private boolean isWorthTrying(EndpointConnection leading, long nowNanos) {
    if (!leading.hasFailed()) {
      return true;
    }
    return !leading.isBackingOff(nowNanos)
        && (configured.contains(leading)
            || configured.stream().allMatch(EndpointConnection::hasFailed));
  }

  /**
   * The newest leader that this object, or another one with the same {@link DiscoveredNodes}, has
   * heard of.
   */
  private @Nullable Leader leader() {
    Leader known = leader;
    DiscoveredNodes.Leads discovered = nodes.leads();
    if (discovered != null && (known == null || discovered.term().replaces(known.term))) {
      pin(learned(discovered.address()), discovered.term());
      return leader;
    }
    return known;
  }

  /** Whether the next answer is unlikely to change what {@link #pick} returns for the leader. */
  public boolean knowsRoute() {
    return !nodes.discovery() || leader() != null;
  }

  /** Whether there is another endpoint that has not failed lately. */
  public boolean hasBetterThan(EndpointConnection failed, Route route, long nowNanos) {
    EndpointConnection next = pick(route, failed, nowNanos);
    return next != failed && !next.isBackingOff(nowNanos);
  }

  /** Whether every configured endpoint leads to another history, and no other is left to try. */
  boolean areAllWrong(long nowNanos) {
    return configured.stream().allMatch(endpoint -> endpoint.isWrong(nowNanos))
        && others().stream().allMatch(EndpointConnection::hasFailed);
  }

  /**
   * Learns of a new leader from a stream, so that the next request does not wait at the old one.
   */
  void observeElection(EndpointConnection endpoint, ResponseHeader header) {
    Term known = term();
    if (header.getTerm() > known.number()
        && header.getEpoch() == known.epoch()
        && header.getClusterId().equals(known.clusterId())) {
      observe(endpoint, header);
    }
  }

  /** Records the leader named in a response from this endpoint. */
  public void observe(EndpointConnection endpoint, ResponseHeader header) {
    if (header.getLeader().isEmpty()) {
      return;
    }
    Leader known = leader();
    EndpointConnection there = leaderLink(endpoint, header);
    Term term = new Term(header.getClusterId(), header.getEpoch(), header.getTerm());
    if (known != null && known.term.equals(term) && known.endpoint == there) {
      return;
    }
    boolean itself = header.getMember().equals(header.getLeader());
    if (known == null || term.replaces(known.term) || (itself && term.equals(known.term))) {
      pin(there, term);
    }
  }

  /**
   * Returns the leader's endpoint. A configured endpoint with the leader's address comes first,
   * because a response forwarded by a follower looks as if it came directly from the leader.
   * Otherwise the endpoint that just responded is best, if it is the leader, because the leader's
   * advertised address may not be reachable from this side of a proxy.
   */
  private @Nullable EndpointConnection leaderLink(
      EndpointConnection endpoint, ResponseHeader header) {
    EndpointConnection named = byAddress.get(header.getLeaderEndpoint());
    if (named != null && configured.contains(named)) {
      return named;
    }
    boolean itself = header.getMember().equals(header.getLeader());
    return itself ? endpoint : learned(header.getLeaderEndpoint());
  }

  /**
   * Returns the endpoint with this address, configured or not.
   *
   * @throws IllegalArgumentException if it is not an address, or there are too many
   */
  public EndpointConnection at(String address) {
    EndpointConnection endpoint = learned(address);
    if (endpoint == null) {
      throw new IllegalArgumentException(
          HostPort.isEndpoint(address)
              ? "more than "
                  + DiscoveredNodes.MAX_LEARNED
                  + " endpoints beyond the configured ones: "
                  + address
              : "endpoint is not host:port: '" + address + "'");
    }
    return endpoint;
  }

  /** Records the leader hint of a rejection, which carries no term. */
  public void hint(String leaderEndpoint) {
    pin(learned(leaderEndpoint), term());
  }

  private void pin(@Nullable EndpointConnection endpoint, Term term) {
    if (endpoint == null || !nodes.discovery()) {
      return;
    }
    Leader known = leader;
    if (known == null || term.replaces(known.term)) {
      // The endpoint has won an election, so it works, even if it failed before.
      endpoint.succeeded();
    }
    leader = new Leader(endpoint, term);
    nodes.leads(endpoint.address(), term);
    // The first leader is not logged, so that a healthy client never initializes SLF4J.
    if (known != null && known.endpoint != endpoint) {
      LoggerFactory.getLogger(Endpoints.class)
          .atDebug()
          .addKeyValue("endpoint", endpoint)
          .addKeyValue("term", term.number())
          .log("the leader of term " + term.number() + " is at " + endpoint);
    }
  }

  /** Like {@link #at}, but returns null instead of throwing. */
  public @Nullable EndpointConnection learned(String address) {
    EndpointConnection endpoint = byAddress.get(address);
    return endpoint != null || !HostPort.isEndpoint(address) ? endpoint : learn(address);
  }

  private @Nullable EndpointConnection learn(String address) {
    List<EndpointConnection> left = new ArrayList<>();
    EndpointConnection endpoint = learn(address, left);
    left.forEach(EndpointConnection::shutdown);
    return endpoint;
  }

  private synchronized @Nullable EndpointConnection learn(
      String address, List<EndpointConnection> left) {
    if (byAddress.size() >= configured.size() + DiscoveredNodes.MAX_LEARNED) {
      forgetThoseThatLeft(left);
    }
    if (closed || byAddress.size() >= configured.size() + DiscoveredNodes.MAX_LEARNED) {
      return byAddress.get(address);
    }
    return byAddress.computeIfAbsent(
        address, unknown -> new EndpointConnection(unknown, factory, scheduler));
  }

  /**
   * Drops endpoints that have left the cluster, so that a long-lived client has capacity for new
   * ones.
   */
  private void forgetThoseThatLeft(List<EndpointConnection> all) {
    Leader known = leader;
    List<String> current = nodes.addresses();
    byAddress
        .values()
        .removeIf(endpoint -> {
          boolean left =
              !current.isEmpty()
                  && !current.contains(endpoint.address())
                  && !configured.contains(endpoint)
                  && (known == null || known.endpoint != endpoint);
          if (left) {
            all.add(endpoint);
          }
          return left;
        });
  }

  /** Ends all calls and closes all connections, waiting up to five seconds for them. */
  public void close() {
    synchronized (this) {
      closed = true;
    }
    byAddress.values().forEach(EndpointConnection::shutdown);
    long until = scheduler.nanoTime() + CLOSE_NANOS;
    try {
      for (EndpointConnection endpoint : byAddress.values()) {
        endpoint.awaitTermination(Math.max(0, until - scheduler.nanoTime()));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
