// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.registry;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Facts;
import dev.stele.client.ListOptions;
import dev.stele.client.ServiceListener;
import dev.stele.client.ServiceWatch;
import dev.stele.client.Services;
import dev.stele.client.error.Reason;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.internal.check.Names;
import dev.stele.client.internal.facts.PrefixCache;
import dev.stele.client.internal.facts.PrefixCache.Listener;
import dev.stele.client.internal.watch.Watches;
import dev.stele.client.kind.Endpoint;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.Kinds;
import dev.stele.client.kind.Member;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** The services, for a client. Thread-safe. */
public final class DefaultServices implements Services {
  private final Facts facts;
  private final Watches watches;

  /** The services, for one client. */
  public DefaultServices(Facts facts, Watches watches) {
    this.facts = facts;
    this.watches = watches;
  }

  @Override
  public CompletableFuture<Map<String, Endpoint>> resolve(String service) {
    return list(Kinds.ENDPOINT, Names.text("the service", service) + "/")
        .thenApply(found -> instances(service, found));
  }

  @Override
  public ServiceWatch watch(String service, ServiceListener listener) {
    ChangeFilter filter = new ChangeFilter(service, listener);
    return filter.closing(
        PrefixCache.follow(watches, Kinds.ENDPOINT, service + "/", filter)::close);
  }

  @Override
  public CompletableFuture<Map<String, Endpoint>> resolveHealthy(String service) {
    return list(Kinds.ENDPOINT, Names.text("the service", service) + "/")
        .thenCompose(found -> list(Kinds.MEMBER, "").thenApply(members -> healthy(found, members)))
        .thenApply(found -> instances(service, found));
  }

  @Override
  public ServiceWatch watchHealthy(String service, ServiceListener listener) {
    ChangeFilter filter = new ChangeFilter(service, listener);
    return filter.closing(HealthyEndpoints.follow(watches, service + "/", filter));
  }

  private <T> CompletableFuture<List<Fact<T>>> list(FactKind<T> kind, String prefix) {
    List<Fact<T>> found = new ArrayList<>();
    return facts.forEach(kind, prefix, ListOptions.defaults(), found::add).thenApply(all -> found);
  }

  private static List<Fact<Endpoint>> healthy(
      List<Fact<Endpoint>> all, List<Fact<Member>> members) {
    Set<String> leases = HealthyEndpoints.healthyLeases(members);
    return all.stream().filter(endpoint -> HealthyEndpoints.isHealthy(endpoint, leases)).toList();
  }

  /** Returns the endpoints by the name of the instance, in key order. */
  private static Map<String, Endpoint> instances(
      String service, Collection<Fact<Endpoint>> endpoints) {
    Map<String, Endpoint> instances = new LinkedHashMap<>();
    for (Fact<Endpoint> fact : endpoints) {
      Endpoint endpoint = fact.body();
      // The endpoints of a service a/b are below a/ too. Only the body tells them apart.
      if (endpoint.service().isEmpty() || endpoint.service().equals(service)) {
        instances.put(fact.key().name().substring(service.length() + 1), endpoint);
      }
    }
    return Collections.unmodifiableMap(instances);
  }

  /** Passes on changes that matter to a listener of one service. */
  private static final class ChangeFilter implements Listener<Endpoint> {
    private final String service;
    private final ServiceListener listener;
    private @Nullable Map<String, Endpoint> last;
    private volatile boolean closedByCaller;

    ChangeFilter(String service, ServiceListener listener) {
      this.service = Names.name("the service", service);
      this.listener = Objects.requireNonNull(listener, "listener");
    }

    /** Returns the caller's handle of {@code watch}. */
    ServiceWatch closing(ServiceWatch watch) {
      return () -> {
        closedByCaller = true;
        watch.close();
      };
    }

    @Override
    public void onFacts(SortedMap<FactKey<Endpoint>, Fact<Endpoint>> all, long revision) {
      Map<String, Endpoint> now = instances(service, all.values());
      if (!now.equals(last)) {
        last = now;
        listener.onEndpoints(now, revision);
      }
    }

    @Override
    public void onTrouble(Throwable cause) {
      listener.onTrouble(String.valueOf(cause.getMessage()));
    }

    @Override
    public void onEnd(Optional<Throwable> cause) {
      if (!closedByCaller) {
        listener.onEnd(
            cause.orElseGet(
                () ->
                    new UnavailableException(
                        Reason.NO_QUORUM, "the client is closed", null, null)));
      }
    }
  }
}
