// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import dev.stele.server.port.Membership;
import dev.stele.tls.EtcdTls;
import dev.stele.tls.ServerTls;
import dev.stele.tls.TlsContext;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Whether this node's connections are encrypted, and with which certificates. Thread-safe; nothing
 * blocks.
 */
public final class NodeTls {
  /** No connection is encrypted. */
  public static final NodeTls OFF = new NodeTls(Mode.OFF, Optional.empty(), Optional.empty());

  private final Mode mode;
  private final Optional<TlsContext> context;
  private final Optional<EtcdTls> etcd;
  private final Set<String> takeTls = ConcurrentHashMap.newKeySet();
  private final AtomicInteger changes = new AtomicInteger();
  private volatile boolean alwaysCallsWithTls;
  private volatile boolean ignoresCommonNames;
  private volatile Optional<MemberHosts> hosts = Optional.empty();

  /** Which connections are encrypted. */
  public enum Mode {
    /** None. */
    OFF,
    /**
     * Connections from callers that request TLS, and to nodes that accept it. This is a migration
     * step toward {@link #REQUIRE}, and does not protect against an attacker who can modify
     * packets.
     */
    ALLOW,
    /** All. */
    REQUIRE
  }

  private NodeTls(Mode mode, Optional<TlsContext> context, Optional<EtcdTls> etcd) {
    this.etcd = etcd;
    this.mode = mode;
    this.context = context;
  }

  /** With the certificates of {@code context}, unless {@code mode} is {@link Mode#OFF}. */
  public static NodeTls of(Mode mode, TlsContext context) {
    return of(mode, context, Optional.empty());
  }

  /** The same, with more certificates for the etcd listener. */
  public static NodeTls of(Mode mode, TlsContext context, Optional<EtcdTls> etcd) {
    return mode == Mode.OFF ? OFF : new NodeTls(mode, Optional.of(context), etcd);
  }

  /** Only the etcd listener is encrypted. */
  public static NodeTls onlyFor(EtcdTls etcd) {
    return new NodeTls(Mode.OFF, Optional.empty(), Optional.of(etcd));
  }

  /**
   * Encrypts all calls to nodes in every mode, for a relay: its certificate is its only credential.
   */
  public void alwaysCallWithTls() {
    alwaysCallsWithTls = true;
  }

  /** Sets the hosts by which the context identifies nodes. */
  public void useHosts(MemberHosts known) {
    hosts = Optional.of(known);
  }

  /** Accepts the certificates of the hosts to which {@code members} have moved. */
  public void follow(Membership.Nodes members) {
    hosts.ifPresent(known -> known.follow(members));
  }

  /** Lets a certificate without a URI admit a client, but not name it. */
  public void ignoreCommonNames() {
    ignoresCommonNames = true;
  }

  public boolean ignoresCommonNames() {
    return ignoresCommonNames;
  }

  /** The name of the caller that presents the certificate of {@code peer}. */
  public String callerName(TlsContext.Peer peer) {
    String name = peer.name().uri();
    return ignoresCommonNames && name.startsWith(EtcdTls.SCHEME)
        ? EtcdTls.unnamed(peer.keyFingerprint())
        : name;
  }

  /** The etcd listener's certificates; empty if it uses only the node's. */
  public Optional<EtcdTls> etcd() {
    return etcd;
  }

  /** The certificates that etcd clients see; empty without TLS. */
  public Optional<ServerTls> forEtcdClients() {
    return etcd.<ServerTls>map(own -> own).or(() -> context);
  }

  public Mode mode() {
    return mode;
  }

  /** The node's own certificates; empty in mode {@code OFF}. */
  public Optional<TlsContext> context() {
    return context;
  }

  /** The certificates for a connection to the node at {@code api}; empty if it gets none. */
  public Optional<TlsContext> to(String api) {
    return mode == Mode.REQUIRE || alwaysCallsWithTls || takeTls.contains(api)
        ? context
        : Optional.empty();
  }

  /**
   * Records whether the node at {@code api} accepts TLS. Returns whether this is new information.
   */
  public boolean learn(String api, boolean takesTls) {
    boolean isNew = takesTls ? takeTls.add(api) : takeTls.remove(api);
    if (isNew) {
      changes.incrementAndGet();
    }
    return isNew;
  }

  /** Counts the replacements of this node's certificate. Older connections still present theirs. */
  public int generation() {
    return context.isEmpty() ? 0 : context.get().generation();
  }

  /**
   * A number that changes whenever the result of {@link #to} or {@link #generation} may have
   * changed.
   */
  public int changes() {
    return changes.get() + generation();
  }
}
