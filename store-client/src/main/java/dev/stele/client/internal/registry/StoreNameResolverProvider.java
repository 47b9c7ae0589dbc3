// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.registry;

import dev.stele.client.StoreClient;
import dev.stele.client.internal.registry.StoreNameResolver.ResolvedHosts;
import dev.stele.tls.HostResolver;
import io.grpc.NameResolver;
import io.grpc.NameResolverProvider;
import io.grpc.NameResolverRegistry;
import java.net.URI;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Lets gRPC channels use targets like {@code stele:///host:port,host:port/service}: the endpoints
 * of the store, then the service. The endpoints are the first path segment, because the authority
 * of a URI can name only one host (RFC 3986, 3.2). A single endpoint may also be the authority:
 * {@code stele://host:port/service}. gRPC finds this class through {@code META-INF/services}.
 */
public final class StoreNameResolverProvider extends NameResolverProvider {
  static final String SCHEME = "stele";

  /** Lower than that of DNS, so that targets without a scheme keep their meaning. */
  private static final int PRIORITY = 4;

  private final SharedClients stores;
  private final ResolvedHosts.Names names;

  /** For gRPC, which calls it by reflection. */
  public StoreNameResolverProvider() {
    this(StoreTarget.Store::connect, HostResolver.SYSTEM::addresses);
  }

  StoreNameResolverProvider(
      Function<StoreTarget.Store, StoreClient> connect, ResolvedHosts.Names names) {
    this.names = names;
    this.stores = new SharedClients(connect);
  }

  /** Adds a provider to gRPC's default registry. */
  public static void register() {
    NameResolverRegistry.getDefaultRegistry().register(new StoreNameResolverProvider());
  }

  @Override
  protected boolean isAvailable() {
    return true;
  }

  @Override
  protected int priority() {
    return PRIORITY;
  }

  @Override
  public String getDefaultScheme() {
    return SCHEME;
  }

  /**
   * Returns a resolver for this target; null if its scheme is another one.
   *
   * @throws IllegalArgumentException if it is malformed
   */
  @Override
  public @Nullable NameResolver newNameResolver(URI target, NameResolver.Args args) {
    if (!SCHEME.equals(target.getScheme())) {
      return null;
    }
    return new StoreNameResolver(stores, StoreTarget.parse(target), args, names);
  }
}
