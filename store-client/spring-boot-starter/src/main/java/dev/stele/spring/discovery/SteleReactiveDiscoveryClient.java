// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.discovery;

import org.springframework.cloud.client.ServiceInstance;
import org.springframework.cloud.client.discovery.ReactiveDiscoveryClient;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Reads from the cache on each subscription, without blocking. */
class SteleReactiveDiscoveryClient implements ReactiveDiscoveryClient {
  private final Mono<ServiceCache> cache;

  SteleReactiveDiscoveryClient(ServiceCache cache) {
    this.cache = Mono.fromFuture(cache.started(), /* suppressCancel= */ true);
  }

  @Override
  public String description() {
    return "Stele";
  }

  @Override
  public Flux<ServiceInstance> getInstances(String service) {
    return cache.flatMapIterable(it -> it.instances(service));
  }

  @Override
  public Flux<String> getServices() {
    return cache.flatMapIterable(ServiceCache::services);
  }
}
