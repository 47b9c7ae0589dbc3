// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import dev.stele.client.StoreClient;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.stream.Stream;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.context.ApplicationListener;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.core.Ordered;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.util.ClassUtils;

/**
 * Closes the application's executors and schedulers before its clients and lock adapters. A closing
 * executor may wait for its tasks, whose locks must stay held until they end. The order is set when
 * the context closes, because only then are the types of all beans known.
 */
final class ShutdownOrder implements ApplicationListener<ContextClosedEvent>, Ordered {
  private final ConfigurableListableBeanFactory beans;

  ShutdownOrder(ConfigurableListableBeanFactory beans) {
    this.beans = beans;
  }

  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }

  @Override
  public void onApplicationEvent(ContextClosedEvent event) {
    List<String> clients = names(StoreClient.class.getName());
    List<String> adapters =
        names("dev.stele.spring.lock.SteleLockProvider", "dev.stele.spring.lock.SteleLockRegistry");
    Set<String> neededByClients = dependencies(clients);
    for (String executor :
        names(Executor.class.getName(), TaskScheduler.class.getName(), "org.quartz.Scheduler")) {
      clients.forEach(client -> beans.registerDependentBean(client, executor));
      // A client's callback executor is now in a cycle with it. Spring closes last the bean at
      // which it enters a cycle, so no adapter may lead it to that executor.
      if (!neededByClients.contains(executor)) {
        adapters.forEach(adapter -> beans.registerDependentBean(adapter, executor));
      }
    }
  }

  /** The beans of these types, whose libraries may be missing. */
  private List<String> names(String... types) {
    ClassLoader loader = beans.getBeanClassLoader();
    return Stream.of(types)
        .filter(type -> ClassUtils.isPresent(type, loader))
        .map(type -> ClassUtils.resolveClassName(type, loader))
        .flatMap(type -> Stream.of(beans.getBeanNamesForType(type, false, false)))
        .toList();
  }

  private Set<String> dependencies(List<String> roots) {
    Set<String> found = new HashSet<>();
    Deque<String> open = new ArrayDeque<>(roots);
    while (!open.isEmpty()) {
      Stream.of(beans.getDependenciesForBean(open.remove())).filter(found::add).forEach(open::add);
    }
    return found;
  }
}
