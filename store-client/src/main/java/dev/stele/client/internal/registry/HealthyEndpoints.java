// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.registry;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.LeaseRef;
import dev.stele.client.ServiceWatch;
import dev.stele.client.Watch;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.facts.PrefixCache;
import dev.stele.client.internal.facts.PrefixCache.Listener;
import dev.stele.client.internal.watch.Watches;
import dev.stele.client.kind.Endpoint;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.Kinds;
import dev.stele.client.kind.Member;
import java.util.Collection;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Joins a watch of endpoints with a watch of their members' health. Thread-safe. */
final class HealthyEndpoints implements ServiceWatch {
  private final Listener<Endpoint> listener;
  private final CompletableFuture<@Nullable Void> closed = new ClientFuture<>();
  private @Nullable SortedMap<FactKey<Endpoint>, Fact<Endpoint>> endpoints;
  private @Nullable Set<String> healthyLeases;
  private long revision;

  private HealthyEndpoints(Listener<Endpoint> listener) {
    this.listener = listener;
  }

  /** Follows the healthy endpoints whose names begin with {@code prefix}. */
  static ServiceWatch follow(Watches watches, String prefix, Listener<Endpoint> listener) {
    HealthyEndpoints join = new HealthyEndpoints(listener);
    try {
      join.add(watches, Kinds.ENDPOINT, prefix, all -> join.endpoints = new TreeMap<>(all));
      join.add(watches, Kinds.MEMBER, "", all -> join.healthyLeases = healthyLeases(all.values()));
    } catch (RuntimeException e) {
      join.close();
      throw e;
    }
    return join;
  }

  /**
   * The lease names of the healthy members. Tokens are ignored, because one watch sees a new
   * incarnation before the other, and the endpoint must not disappear meanwhile.
   */
  static Set<String> healthyLeases(Collection<Fact<Member>> members) {
    return members.stream()
        .filter(member -> member.body().health() == Member.Health.HEALTHY)
        .map(member -> member.key().text())
        .collect(Collectors.toSet());
  }

  /** Whether the endpoint belongs to a healthy member, or to no member. */
  static boolean isHealthy(Fact<Endpoint> endpoint, Set<String> healthyLeases) {
    String lease = endpoint.lease().map(LeaseRef::name).orElse("");
    return !lease.startsWith("member/") || healthyLeases.contains(lease);
  }

  private <T> void add(
      Watches watches,
      FactKind<T> kind,
      String prefix,
      Consumer<SortedMap<FactKey<T>, Fact<T>>> keep) {
    Listener<T> source =
        new Listener<>() {
          @Override
          public void onFacts(SortedMap<FactKey<T>, Fact<T>> facts, long at) {
            whileOpen(() -> {
              keep.accept(facts);
              announce(at);
            });
          }

          @Override
          public void onLive() {
            whileOpen(listener::onLive);
          }

          @Override
          public void onTrouble(Throwable cause) {
            whileOpen(() -> listener.onTrouble(cause));
          }

          @Override
          public void onEnd(Optional<Throwable> cause) {
            whileOpen(() -> {
              close();
              listener.onEnd(cause);
            });
          }
        };
    Watch watch = PrefixCache.follow(watches, kind, prefix, source);
    CompletableFuture<?> unused = closed.thenRun(watch::close);
  }

  /** Only the listener threads of the two watches take this lock, so the listener may block. */
  private synchronized void whileOpen(Runnable call) {
    if (!closed.isDone()) {
      call.run();
    }
  }

  private void announce(long at) {
    revision = Math.max(revision, at);
    Set<String> leases = healthyLeases;
    if (endpoints != null && leases != null) {
      SortedMap<FactKey<Endpoint>, Fact<Endpoint>> healthy = new TreeMap<>(endpoints);
      healthy.values().removeIf(endpoint -> !isHealthy(endpoint, leases));
      listener.onFacts(healthy, revision);
    }
  }

  @Override
  public void close() {
    closed.complete(null);
  }
}
