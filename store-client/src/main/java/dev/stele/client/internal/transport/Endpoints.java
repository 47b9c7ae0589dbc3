// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.log.Log;
import dev.stele.client.internal.transport.EndpointConnection.ChannelFactory;
import dev.stele.proto.v1.ResponseHeader;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * All endpoints of the cluster, and which one leads. Thread-safe; {@link #pick} takes no lock.
 *
 * <p>The configured endpoints are tried in order, starting at a random one. Endpoints that only the
 * cluster has named are used if they lead, or if no configured one works: their addresses may not
 * be reachable from this side of a proxy.
 */
public final class Endpoints {
  /** How many endpoints are remembered beyond the configured ones. */
  public static final int MAX_LEARNED = 16;

  private static final long CLOSE_NANOS = TimeUnit.SECONDS.toNanos(5);
  private static final Log LOG = Log.of(Endpoints.class);

  private final List<EndpointConnection> configured;
  private final DiscoveredNodes nodes;
  private final Map<String, EndpointConnection> byAddress = new ConcurrentHashMap<>();
  private final ChannelFactory factory;
  private final Scheduler scheduler;
  private final int first;
  private volatile @Nullable Leader leader;
  private volatile Others others = new Others(List.of(), List.of());
  private boolean closed;

  /** Nodes that are not configured, made from the addresses that the cluster named. */
  private record Others(List<String> told, List<EndpointConnection> endpoints) {}

  /** The endpoint that leads in {@code term}, as far as any answer says. */
  private record Leader(EndpointConnection endpoint, long term) {}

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

  /** How many endpoints can be tried. */
  public int size() {
    return configured.size() + others().size();
  }

  private List<EndpointConnection> others() {
    List<String> told = nodes.addresses();
    Others known = others;
    if (known.told() != told) {
      known = new Others(told, linksBeyondConfigured(told));
      others = known;
    }
    return known.endpoints();
  }

  private List<EndpointConnection> linksBeyondConfigured(List<String> told) {
    List<EndpointConnection> endpoints = new ArrayList<>();
    for (String address : told) {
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
    DiscoveredNodes.Leads told = nodes.leads();
    if (told != null && (known == null || told.term() > known.term)) {
      pin(learned(told.address()), told.term());
      return leader;
    }
    return known;
  }

  /** Whether there is another endpoint that has not failed lately. */
  public boolean hasBetterThan(EndpointConnection failed, Route route, long nowNanos) {
    EndpointConnection next = pick(route, failed, nowNanos);
    return next != failed && !next.isBackingOff(nowNanos);
  }

  /** Remembers who leads, according to an answer from this endpoint. */
  public void observe(EndpointConnection endpoint, ResponseHeader header) {
    if (header.getLeader().isEmpty()) {
      return;
    }
    Leader known = leader;
    EndpointConnection there = leaderLink(endpoint, header);
    if (known != null && known.term == header.getTerm() && known.endpoint == there) {
      return;
    }
    boolean itself = header.getMember().equals(header.getLeader());
    if (known == null
        || header.getTerm() > known.term
        || (itself && header.getTerm() == known.term)) {
      pin(there, header.getTerm());
    }
  }

  /**
   * Returns the endpoint of the leader. If its address is a configured one, that is it: an answer
   * that a follower forwarded looks as if the leader had been asked. Otherwise the endpoint that
   * was just reached is best, if it leads, because the address that the leader has of itself may
   * not be reachable from this side of a proxy.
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
              ? "more than " + MAX_LEARNED + " endpoints beyond the configured ones: " + address
              : "endpoint is not host:port: '" + address + "'");
    }
    return endpoint;
  }

  /** Remembers who leads, according to a refusal, which does not name a term. */
  public void hint(String leaderEndpoint) {
    Leader known = leader;
    pin(learned(leaderEndpoint), known == null ? 0 : known.term);
  }

  private void pin(@Nullable EndpointConnection endpoint, long term) {
    if (endpoint == null || !nodes.discovery()) {
      return;
    }
    Leader known = leader;
    if (known == null || term > known.term) {
      // The endpoint has won an election, so it works, even if it failed before.
      endpoint.succeeded();
    }
    leader = new Leader(endpoint, term);
    nodes.leads(endpoint.address(), term);
    if (known == null || known.endpoint != endpoint) {
      LOG.atDebug()
          .addKeyValue("endpoint", endpoint)
          .addKeyValue("term", term)
          .log("the leader of term " + term + " is at " + endpoint);
    }
  }

  private @Nullable EndpointConnection learned(String address) {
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
    if (byAddress.size() >= configured.size() + MAX_LEARNED) {
      forgetThoseThatLeft(left);
    }
    if (closed || byAddress.size() >= configured.size() + MAX_LEARNED) {
      return byAddress.get(address);
    }
    return byAddress.computeIfAbsent(
        address, unknown -> new EndpointConnection(unknown, factory, scheduler));
  }

  /**
   * Drops endpoints that are no longer nodes of the cluster, so that a long-lived client has room
   * for new ones.
   */
  private void forgetThoseThatLeft(List<EndpointConnection> all) {
    Leader known = leader;
    List<String> current = nodes.addresses();
    byAddress
        .values()
        .removeIf(
            endpoint -> {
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

  /**
   * The addresses of the cluster's nodes, as one of them said last. A client may outlive all nodes
   * that it was configured with. Thread-safe.
   */
  public static final class DiscoveredNodes {
    private final boolean discovery;
    private volatile List<String> addresses = List.of();
    private volatile @Nullable Leads leads;

    /** The address that leads in {@code term}, as far as any answer says. */
    record Leads(String address, long term) {}

    /** Knows no nodes yet. Without {@code discovery} it never will. */
    public DiscoveredNodes(boolean discovery) {
      this.discovery = discovery;
    }

    /** Whether endpoints beyond the configured ones may be used, and the leader is preferred. */
    boolean discovery() {
      return discovery;
    }

    /**
     * The addresses, {@code host:port} each; empty until a node has named them. The list is a new
     * object whenever they change.
     */
    List<String> addresses() {
      return addresses;
    }

    /** The leader; null before the first answer. */
    @Nullable Leads leads() {
      return leads;
    }

    /** Remembers the leader for other {@link Endpoints} that have not heard of it yet. */
    void leads(String address, long term) {
      Leads known = leads;
      if (known == null || term >= known.term) {
        leads = new Leads(address, term);
      }
    }

    /** Remembers the addresses that a node named. Invalid ones are left out. */
    public void learn(List<String> told) {
      List<String> usable =
          told.stream()
              .filter(HostPort::isEndpoint)
              .distinct()
              .limit(Endpoints.MAX_LEARNED)
              .toList();
      if (discovery && !usable.isEmpty() && !usable.equals(addresses)) {
        addresses = usable;
      }
    }
  }

  /** Which endpoint a request prefers. */
  public enum Route {
    /** The leader, if it is known: for writes and linearizable reads. */
    LEADER,
    /** The endpoint that this client uses anyway. */
    ANY
  }

  /** The syntax of {@code host:port}. */
  public static final class HostPort {
    private static final int MAX_PORT = 65_535;

    /** Tools of other stores expect this prefix, so people type it here too. */
    private static final String HTTP = "http://";

    private static final String HTTPS = "https://";

    /** Labels of letters, digits, - and _. With digits alone it would be a wrong IP address. */
    private static final Pattern NAME =
        Pattern.compile("(?=.*[A-Za-z_])\\w[\\w-]*+(?:\\.\\w[\\w-]*+)*+\\.?");

    private HostPort() {}

    /** Whether {@code text} is {@code host:port}, with a port from 1 to 65,535. */
    public static boolean isAddress(String text) {
      int colon = text.lastIndexOf(':');
      if (colon < 1 || text.indexOf('/') >= 0 || hasSpace(text)) {
        return false;
      }
      try {
        int port = Integer.parseInt(text.substring(colon + 1));
        return port >= 1 && port <= MAX_PORT;
      } catch (NumberFormatException e) {
        return false;
      }
    }

    private static boolean hasSpace(String text) {
      for (int i = 0; i < text.length(); i++) {
        if (Character.isWhitespace(text.charAt(i))) {
          return true;
        }
      }
      return false;
    }

    /** Whether {@code text} is an address whose host is an IP address or may be a name. */
    static boolean isEndpoint(String text) {
      return isAddress(text)
          && (fitsIntoUri(text)
              || NAME.matcher(text.substring(0, text.lastIndexOf(':'))).matches());
    }

    /** Whether gRPC's own resolver accepts {@code address}, which {@link #isAddress} accepts. */
    static boolean fitsIntoUri(String address) {
      int colon = address.lastIndexOf(':');
      int port = Integer.parseInt(address.substring(colon + 1));
      try {
        return new URI(null, null, address.substring(0, colon), port, null, null, null).getHost()
            != null;
      } catch (URISyntaxException noHost) {
        return false;
      }
    }

    /**
     * Reads an endpoint as people write it, with spaces around it or as a URL.
     *
     * @return {@code host:port}
     * @throws IllegalArgumentException if it is not an endpoint
     */
    public static String endpoint(String written) {
      String text = written.strip();
      if (text.regionMatches(true, 0, HTTP, 0, HTTP.length())) {
        text = text.substring(HTTP.length());
        text = text.endsWith("/") ? text.substring(0, text.length() - 1) : text;
      }
      if (!isEndpoint(text)) {
        boolean tls = text.regionMatches(true, 0, HTTPS, 0, HTTPS.length());
        String why =
            tls
                ? "; write host:port alone, and give the client the cluster's authority for TLS"
                : isAddress(text) ? "; that is no host's name" : "";
        throw new IllegalArgumentException("endpoint is not host:port: '" + written + "'" + why);
      }
      return text;
    }
  }
}
