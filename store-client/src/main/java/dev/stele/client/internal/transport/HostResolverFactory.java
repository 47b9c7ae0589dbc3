// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import dev.stele.tls.AddressWatch;
import io.grpc.EquivalentAddressGroup;
import io.grpc.ManagedChannelBuilder;
import io.grpc.NameResolver;
import io.grpc.Status;
import io.grpc.StatusOr;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.URI;
import java.net.URLEncoder;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Connects a client's channel to an {@link AddressWatch}, or to the JVM's proxy. */
public final class HostResolverFactory extends NameResolver.Factory {
  private static final String SCHEME = "host";

  private final String host;
  private final int port;

  private HostResolverFactory(String host, int port) {
    this.host = host;
    this.port = port;
  }

  /**
   * A builder of channels to {@code endpoint}, which is {@code host:port}.
   *
   * @param forTarget creates the builder for a gRPC target
   */
  @SuppressWarnings("deprecation") // The alternative registers a resolver for the whole process.
  public static <B extends ManagedChannelBuilder<?>> B builder(
      String endpoint, Function<String, B> forTarget) {
    int colon = endpoint.lastIndexOf(':');
    B builder =
        forTarget.apply(SCHEME + ":///" + URLEncoder.encode(endpoint, StandardCharsets.UTF_8));
    builder.nameResolverFactory(
        new HostResolverFactory(
            endpoint.substring(0, colon), Integer.parseInt(endpoint.substring(colon + 1))));
    return builder;
  }

  @Override
  public String getDefaultScheme() {
    return SCHEME;
  }

  @Override
  public NameResolver newNameResolver(URI target, NameResolver.Args args) {
    return new Resolver(args);
  }

  private final class Resolver extends NameResolver implements AddressWatch.Listener {
    private final Args args;
    private final Executor blocking;
    private final AddressWatch watch;
    private @Nullable Listener2 listener;
    private boolean closed;

    Resolver(Args args) {
      this.args = args;
      blocking = Objects.requireNonNull(args.getOffloadExecutor());
      watch = new AddressWatch(host, blocking, args.getScheduledExecutorService(), this);
    }

    @Override
    public String getServiceAuthority() {
      return AddressWatch.authority(host, port);
    }

    @Override
    public void start(Listener2 started) {
      listener = started;
      refresh();
    }

    @Override
    public void refresh() {
      // gRPC schedules a retry even if the failure has just shut this resolver down.
      if (!closed) {
        blocking.execute(this::route);
      }
    }

    /** A proxy resolves the host itself. */
    private void route() {
      try {
        // The JVM selects a proxy by URI, so a host that fits into none has no proxy.
        SocketAddress proxied =
            HostPort.fitsIntoUri(host + ":" + port)
                ? args.getProxyDetector().proxyFor(InetSocketAddress.createUnresolved(host, port))
                : null;
        if (proxied == null) {
          watch.refresh();
        } else {
          report(List.of(new EquivalentAddressGroup(proxied)));
        }
      } catch (IOException | RuntimeException e) {
        fail("the proxy for " + host, e);
      }
    }

    @Override
    public void resolved(List<InetAddress> addresses) {

      report(
          addresses.stream()
              .map(address -> new EquivalentAddressGroup(new InetSocketAddress(address, port)))
              .toList());
    }

    @Override
    public void unknown(UnknownHostException why) {
      fail("host " + host, why);
    }

    private void report(List<EquivalentAddressGroup> groups) {
      Objects.requireNonNull(listener)
          .onResult(
              ResolutionResult.newBuilder()
                  .setAddressesOrError(StatusOr.fromValue(groups))
                  .build());
    }

    private void fail(String what, Exception why) {
      Objects.requireNonNull(listener)
          .onError(Status.UNAVAILABLE.withDescription("Unable to resolve " + what).withCause(why));
    }

    @Override
    public void shutdown() {
      closed = true;
      watch.close();
    }
  }
}
