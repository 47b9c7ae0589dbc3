// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.net;

import dev.stele.server.common.NodeTls;
import dev.stele.server.common.WorkerThread;
import dev.stele.server.port.NodeAddress;
import dev.stele.tls.TlsContext;
import io.grpc.ChannelCredentials;
import io.grpc.InsecureChannelCredentials;
import io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.NettySslContextChannelCredentials;
import io.netty.channel.Channel;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.ReflectiveChannelFactory;
import io.netty.handler.ssl.ApplicationProtocolConfig;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.net.Proxy;
import java.net.Socket;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import javax.net.ssl.SSLException;
import javax.net.ssl.TrustManager;

/**
 * Creates all connections to other nodes, except Raft's. Like those, they ignore the JVM's proxy
 * settings, which are meant for the application's own calls. They use none of gRPC's JVM-wide
 * threads, which would outlive the node. Thread-safe.
 */
public final class PeerChannels implements AutoCloseable {
  /**
   * Offered in ALPN, and never selected. It lets a listener tell a peer from a client before the
   * costly part of the handshake. It proves nothing, and grants only a place in another queue.
   */
  public static final String PEER_PROTOCOL = "stele-peer";

  private static final int IDLE_SECONDS = 5;
  private static final int CLOSE_SECONDS = 2;
  private static final int PLAINTEXT_IDLE_SECONDS = 10;

  private final EventLoopGroup loops;
  private final boolean ownsLoops;

  /** Each channel has at most one blocking name lookup or TLS step at a time. */
  private final ThreadPoolExecutor lookups =
      new ThreadPoolExecutor(
          0,
          Integer.MAX_VALUE,
          IDLE_SECONDS,
          TimeUnit.SECONDS,
          new SynchronousQueue<>(),
          WorkerThread.named("stele-lookup"),
          new ThreadPoolExecutor.DiscardPolicy());

  /** With an event loop of its own, whose thread starts with the first connection. */
  public PeerChannels(String threadName) {
    loops = new LoopGroup(threadName, 1, LoopGroup.pollers());
    ownsLoops = true;
  }

  /** On event loops that the caller closes. */
  public PeerChannels(LoopGroup shared) {
    loops = shared;
    ownsLoops = false;
  }

  /** A channel to {@code node}. With TLS, the peer must present that node's certificate. */
  public NettyChannelBuilder to(NodeAddress node, Optional<TlsContext> tls) {
    return builder(node, tls, own -> own.node(node.id()));
  }

  /**
   * The same for a channel that is kept. It closes an idle connection that TLS may have replaced,
   * because operators wait until no plaintext one is left.
   */
  public NettyChannelBuilder to(NodeAddress node, Optional<TlsContext> tls, NodeTls.Mode mode) {
    NettyChannelBuilder channel = to(node, tls);
    return tls.isEmpty() && mode == NodeTls.Mode.ALLOW
        ? channel.idleTimeout(PLAINTEXT_IDLE_SECONDS, TimeUnit.SECONDS)
        : channel;
  }

  /** A relay's channel to {@code address}, where any node of the cluster may respond. */
  public NettyChannelBuilder toAnyNode(String address, Optional<TlsContext> tls) {
    return builder(new NodeAddress("", address, ""), tls, TlsContext::anyNode);
  }

  /** An unconnected socket, for checking whether a node listens. */
  public static Socket socket() {
    return new Socket(Proxy.NO_PROXY);
  }

  private NettyChannelBuilder builder(
      NodeAddress node, Optional<TlsContext> tls, Function<TlsContext, TrustManager> trust) {
    ChannelCredentials credentials =
        tls.map(own -> encrypted(own, trust.apply(own)))
            .orElseGet(InsecureChannelCredentials::create);
    return NettyChannelBuilder.forTarget(HostResolverProvider.target(node), credentials)
        .proxyDetector(address -> null)
        .eventLoopGroup(loops)
        .channelFactory(() -> newSocket(tls))
        .offloadExecutor(lookups)
        // Responses are handled on the thread that reads them: a hand-over would cost more.
        .directExecutor()
        .disableServiceConfigLookUp();
  }

  private static Channel newSocket(Optional<TlsContext> tls) {
    Channel socket = new ReflectiveChannelFactory<>(LoopGroup.clientChannel()).newChannel();
    tls.ifPresent(own -> ConnectionTrust.monitorAfterHandshake(socket, own));
    return socket;
  }

  /** With the JDK's TLS: gRPC would prefer BoringSSL, which cannot use Ed25519 keys here. */
  private static ChannelCredentials encrypted(TlsContext own, TrustManager trust) {
    try {
      SslContextBuilder builder =
          SslContextBuilder.forClient().keyManager(own.keys()).trustManager(trust);
      return NettySslContextChannelCredentials.create(
          GrpcSslContexts.configure(builder, SslProvider.JDK)
              .applicationProtocolConfig(
                  new ApplicationProtocolConfig(
                      ApplicationProtocolConfig.Protocol.ALPN,
                      ApplicationProtocolConfig.SelectorFailureBehavior.NO_ADVERTISE,
                      ApplicationProtocolConfig.SelectedListenerFailureBehavior.ACCEPT,
                      "h2",
                      PEER_PROTOCOL))
              .build());
    } catch (SSLException e) {
      throw new IllegalStateException("the JDK has no TLS for gRPC", e);
    }
  }

  /** Ends the threads, without waiting for them. Shut the channels down first. */
  @Override
  public void close() {
    lookups.shutdownNow();
    if (ownsLoops) {
      Future<?> unused = loops.shutdownGracefully(0, CLOSE_SECONDS, TimeUnit.SECONDS);
    }
  }
}
