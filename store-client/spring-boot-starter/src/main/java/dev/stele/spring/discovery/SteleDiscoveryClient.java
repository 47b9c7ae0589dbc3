// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.discovery;

import java.util.List;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.cloud.client.discovery.DiscoveryClient;

/** Reads from the cache. Not final, so that Spring can proxy it. */
class SteleDiscoveryClient implements DiscoveryClient {
  private final ServiceCache cache;

  SteleDiscoveryClient(ServiceCache cache) {
    this.cache = cache;
  }

  @Override
  public String description() {
    return "Stele";
  }

  @Override
  public List<ServiceInstance> getInstances(String service) {
    return cache.started().join().instances(service);
  }

  @Override
  public List<String> getServices() {
    return cache.started().join().services();
  }
}
