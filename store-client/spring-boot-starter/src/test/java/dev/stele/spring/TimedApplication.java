// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import dev.stele.client.Keys;
import dev.stele.client.Registration;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.client.kind.Endpoint;
import java.io.PrintStream;
import java.time.Duration;
import java.time.Instant;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.function.IntFunction;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.context.environment.EnvironmentChangeEvent;
import org.springframework.cloud.context.scope.refresh.RefreshScope;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.integration.support.locks.LockRegistry;

/**
 * The Spring jobs of {@code stele bench features}. Reads lines of {@code JOB NAME SIZE CALLERS},
 * and prints the time of each job in nanoseconds.
 */
final class TimedApplication {
  private static final String DISCOVERY = "stele.cloud.discovery.enabled=true";
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  private final String endpoints;
  private final String name;
  private final int size;
  private final int callers;
  private long started = System.nanoTime();

  @EnableAutoConfiguration
  static class Empty {}

  private TimedApplication(String endpoints, String name, int size, int callers) {
    this.callers = callers;
    this.endpoints = endpoints;
    this.name = name;
    this.size = size;
  }

  static void main(String[] args) throws Exception {
    PrintStream results = System.out;
    System.setOut(System.err);
    for (String line = IO.readln(); line != null; line = IO.readln()) {
      String[] words = line.split(" ", -1);
      results.println(
          new TimedApplication(
                  args[0], words[1], Integer.parseInt(words[2]), Integer.parseInt(words[3]))
              .run(words[0]));
    }
  }

  private long run(String job) throws Exception {
    String property =
        switch (job) {
          case "import" -> "spring.config.import=stele:" + name;
          case "refresh" -> "spring.config.import=optional:stele:" + name;
          case "discover", "follow" -> DISCOVERY;
          case "registry" -> "stele.lock-registry.enabled=true";
          case "shedlock" -> "stele.shedlock.enabled=true";
          default -> "stele.enabled=true";
        };
    try (var context =
        new SpringApplicationBuilder(Empty.class)
            .web(WebApplicationType.NONE)
            .properties(
                property,
                "stele.endpoints=" + endpoints,
                "logging.level.root=warn",
                "spring.main.banner-mode=off")
            .run()) {
      switch (job) {
        case "start" -> connect(context);
        case "puts" -> puts(begin(context));
        case "rebind" -> rebind(context);
        case "import" -> context.getEnvironment().getRequiredProperty("p" + (size - 1));
        case "refresh" -> refresh(context);
        case "discover" -> awaitInstances(context);
        case "follow" -> follow(context);
        case "registry" -> lockInRegistry(context);
        case "shedlock" -> lockWithShedLock(context);
        default -> throw new IllegalArgumentException("unknown job " + job);
      }
      return System.nanoTime() - started;
    }
  }

  private StoreClient connect(ConfigurableApplicationContext context) {
    StoreClient store = context.getBean(StoreClient.class);
    store.facts().get(Keys.config(name)).join();
    return store;
  }

  /** Excludes the application's start from the job. */
  private StoreClient begin(ConfigurableApplicationContext context) {
    StoreClient store = connect(context);
    store.facts().put(Keys.config(name + "/begun"), ConfigDocument.text("text/plain", "")).join();
    started = System.nanoTime();
    return store;
  }

  private void puts(StoreClient store) throws InterruptedException {
    each(
        i -> store.facts().put(Keys.config(name + "/" + i), ConfigDocument.text("text/plain", "")));
  }

  private void each(IntFunction<CompletableFuture<?>> call) throws InterruptedException {
    var free = new Semaphore(callers);
    for (int i = 1; i <= size; i++) {
      free.acquire();
      var _ = call.apply(i).thenRun(free::release);
    }
    free.acquire(callers);
  }

  private void rebind(ConfigurableApplicationContext context) {
    begin(context);
    for (int i = 0; i < size; i++) {
      context.publishEvent(new EnvironmentChangeEvent(context, Set.of("p")));
      context.getBean(RefreshScope.class).refreshAll();
    }
  }

  private void refresh(ConfigurableApplicationContext context) throws InterruptedException {
    var refreshed = new Semaphore(0);
    context.addApplicationListener(
        (ApplicationListener<ApplicationEvent>)
            event -> refreshed.release(event instanceof EnvironmentChangeEvent ? 1 : 0));
    StoreClient store = connect(context);
    // The first change also waits for the watch to start.
    for (int i = -1; i < size; i++) {
      store
          .facts()
          .put(Keys.config(name), ConfigDocument.text("application/yaml", "p: " + i))
          .join();
      refreshed.acquire();
      started = i < 0 ? System.nanoTime() : started;
    }
  }

  private void awaitInstances(ConfigurableApplicationContext context) throws InterruptedException {
    DiscoveryClient discovery = context.getBean(DiscoveryClient.class);
    long deadline = System.nanoTime() + PATIENCE.toNanos();
    while (discovery.getInstances(name).size() < size) {
      if (System.nanoTime() - deadline > 0) {
        throw new IllegalStateException(
            "discovery has fewer than %s instances of %s after %s".formatted(size, name, PATIENCE));
      }
      Thread.sleep(1);
    }
  }

  private void follow(ConfigurableApplicationContext context) throws InterruptedException {
    context.getBean(DiscoveryClient.class).getServices();
    StoreClient store = begin(context);
    each(i -> {
      String address = "127.0.0.1:" + i;
      return store
          .members()
          .register(
              Registration.of(name + "/" + i, address).withEndpoint(Endpoint.of(name, address)));
    });
    awaitInstances(context);
  }

  private void lockInRegistry(ConfigurableApplicationContext context) throws InterruptedException {
    LockRegistry<?> registry = context.getBean(LockRegistry.class);
    begin(context);
    for (int i = 0; i < size; i++) {
      registry.executeLocked(name + "/" + i, () -> {});
    }
  }

  private void lockWithShedLock(ConfigurableApplicationContext context) {
    LockProvider provider = context.getBean(LockProvider.class);
    begin(context);
    for (int i = 0; i < size; i++) {
      provider
          .lock(
              new LockConfiguration(
                  Instant.now(), name + "-" + i, Duration.ofMinutes(1), Duration.ZERO))
          .orElseThrow()
          .unlock();
    }
  }
}
