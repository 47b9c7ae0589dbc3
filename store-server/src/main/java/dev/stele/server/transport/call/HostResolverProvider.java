// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.port.NodeAddress;
import io.grpc.EquivalentAddressGroup;
import io.grpc.NameResolver;
import io.grpc.NameResolverProvider;
import io.grpc.Status;
import io.grpc.StatusOr;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Resolves the host names of nodes that gRPC's own resolver rejects; see {@link
 * NodeAddress#apiTarget}. gRPC finds this class through {@code META-INF/services}.
 */
public final class HostResolverProvider extends NameResolverProvider {
  @Override
  protected boolean isAvailable() {
    return true;
  }

  /** The lowest, so that it never becomes the default for targets without a scheme. */
  @Override
  protected int priority() {
    return 0;
  }

  @Override
  public String getDefaultScheme() {
    return NodeAddress.HOST_SCHEME;
  }

  @Override
  public @Nullable NameResolver newNameResolver(URI target, NameResolver.Args args) {
    if (!NodeAddress.HOST_SCHEME.equals(target.getScheme())) {
      return null;
    }
    String address = target.getPath().substring(1);
    int colon = address.lastIndexOf(':');
    return new Resolver(
        address.substring(0, colon),
        Integer.parseInt(address.substring(colon + 1)),
        Objects.requireNonNull(args.getOffloadExecutor()));
  }

  /** gRPC calls it one method at a time, and refreshes it after each failed connection. */
  private static final class Resolver extends NameResolver {
    private final String host;
    private final int port;
    private final Executor executor;
    private @Nullable Listener2 listener;

    Resolver(String host, int port, Executor executor) {
      this.host = host;
      this.port = port;
      this.executor = executor;
    }

    /** Omits the port, which gRPC would treat as part of such a name in a TLS handshake. */
    @Override
    public String getServiceAuthority() {
      return host;
    }

    @Override
    public void start(Listener2 started) {
      listener = started;
      refresh();
    }

    @Override
    public void refresh() {
      Listener2 current = listener;
      if (current != null) {
        executor.execute(() -> resolve(current));
      }
    }

    private void resolve(Listener2 current) {
      try {
        List<EquivalentAddressGroup> addresses =
            Arrays.stream(InetAddress.getAllByName(host))
                .map(address -> new EquivalentAddressGroup(new InetSocketAddress(address, port)))
                .toList();
        current.onResult(
            ResolutionResult.newBuilder()
                .setAddressesOrError(StatusOr.fromValue(addresses))
                .build());
      } catch (UnknownHostException e) {
        current.onError(
            Status.UNAVAILABLE.withDescription("Unable to resolve host " + host).withCause(e));
      }
    }

    @Override
    public void shutdown() {
      listener = null;
    }
  }
}
