// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import dev.stele.client.Fact;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.replica.Replica;
import dev.stele.client.replica.ReplicaStatus;
import dev.stele.client.replica.ReplicaView;
import dev.stele.client.replica.Verdict;
import dev.stele.spring.config.ImportedDocument.Origin;
import dev.stele.spring.internal.HealthDetails;
import java.io.IOException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.event.ApplicationStartedEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.core.env.PropertySource;
import org.springframework.util.StringUtils;

/**
 * Follows each document with a replica whose validator applies it. A {@code LiveConfig} works the
 * same way, but cannot apply the deletion of a profile's document. Thread-safe.
 */
final class ConfigRefresher
    implements SmartLifecycle, HealthDetails, ApplicationListener<ApplicationStartedEvent> {
  private static final Logger LOG = LoggerFactory.getLogger(ConfigRefresher.class);

  private final StoreClient client;
  private final SteleConfigProperties properties;
  private final ConfigurableApplicationContext context;
  private final MutablePropertySources sources;
  private final TrialBindings trials;
  private final Consumer<Set<String>> refreshBeans;
  private final Map<String, CurrentDocument> documents = new ConcurrentHashMap<>();
  private final Map<String, Replica> replicas = new ConcurrentHashMap<>();
  private volatile @Nullable String cacheProblem;
  private volatile Set<String> orderDifference = Set.of();
  private volatile boolean running;
  private boolean accepted;
  private boolean retryScheduled;

  ConfigRefresher(
      StoreClient client,
      SteleConfigProperties properties,
      ConfigurableApplicationContext context,
      TrialBindings trials,
      Consumer<Set<String>> refreshBeans) {
    this.client = client;
    this.properties = properties;
    this.context = context;
    this.trials = trials;
    this.refreshBeans = refreshBeans;
    this.sources = context.getEnvironment().getPropertySources();
    for (PropertySource<?> source : sources) {
      CurrentDocument current = CurrentDocument.behind(source).orElse(null);
      if (current != null
          && documents.computeIfAbsent(current.version().key().text(), key -> current) != current) {
        // Spring Cloud's bootstrap has imported it too, and that copy would never change.
        sources.remove(source.getName());
      }
    }
  }

  @Override
  public synchronized void start() {
    running = true;
    compareWithSpringOrder();
    documents.forEach(
        (key, current) -> {
          ImportedDocument imported = current.version();
          if (imported.origin() != Origin.STORE && !properties.deferred()) {
            LOG.warn(
                "could not import {} from Stele ({}); starting {}",
                key,
                current.startupProblem,
                imported.origin() == Origin.CACHE ? "with the cached version" : "without it");
          }
          if (properties.refresh()) {
            replicas.put(
                key,
                client
                    .replica(Selector.key(imported.key()))
                    .validator(view -> apply(key, current, view))
                    .start());
          }
        });
  }

  /** Only now have all beans accepted the documents: refresh-scoped ones are created last. */
  @Override
  public synchronized void onApplicationEvent(ApplicationStartedEvent event) {
    accepted = true;
    writeCache();
  }

  private synchronized Verdict apply(String key, CurrentDocument current, ReplicaView view) {
    if (!running) {
      return Verdict.refuse("the application is stopping");
    }
    ImportedDocument before = current.version();
    try {
      ImportedDocument next =
          before.with(
              view.get(before.key()).map(Fact::body), Origin.STORE, context.getEnvironment());
      replace(current, next);
    } catch (RuntimeException e) {
      LOG.warn("refused the new version of {}, and kept the last good one", key, e);
      return Verdict.refuse(Objects.requireNonNullElse(e.getMessage(), e.toString()));
    }
    if (!current.version().document().equals(before.document())) {
      compareWithSpringOrder();
    }
    writeCache();
    return Verdict.accept();
  }

  private void replace(CurrentDocument current, ImportedDocument next) {
    ImportedDocument before = current.version();
    Set<String> changed = next.difference(before);
    if (changed.isEmpty()) {
      current.switchTo(next, sources);
      return;
    }
    trials.change(
        () -> current.switchTo(next, sources),
        () -> current.switchTo(before, sources),
        () -> refreshBeans.accept(changed));
    LOG.info("refreshed {} from {}", changed, next.key().text());
  }

  private void compareWithSpringOrder() {
    Set<String> before = orderDifference;
    if (documents.values().stream().anyMatch(it -> !it.version().springOrder())) {
      orderDifference = OrderDifference.of(context.getEnvironment(), documents);
    }
    if (!orderDifference.isEmpty() && !orderDifference.equals(before)) {
      LOG.warn(
          "these properties keep the values of Stele 1.1, and would differ if the documents were files: {}. For Spring's values, set {}=true in the file that has the import",
          orderDifference,
          StartupImport.SPRING_ORDER);
    }
  }

  private void writeCache() {
    if (!running || !accepted || !StringUtils.hasText(properties.cacheFile())) {
      return;
    }
    try {
      CacheFile.write(
          Path.of(properties.cacheFile()),
          documents.values().stream().map(it -> it.version()).toList());
      cacheProblem = null;
    } catch (IOException e) {
      if (cacheProblem == null) {
        LOG.warn("cannot write stele.config.cache-file, and will try again", e);
      }
      cacheProblem = "cannot write " + properties.cacheFile() + ": " + e;
      if (!retryScheduled) {
        retryScheduled = true;
        CompletableFuture.delayedExecutor(2, TimeUnit.SECONDS).execute(this::retryCache);
      }
    }
  }

  private synchronized void retryCache() {
    retryScheduled = false;
    writeCache();
  }

  @Override
  public void addTo(Map<String, Object> details) {
    Map<String, Object> all = new TreeMap<>();
    documents.forEach(
        (key, current) -> {
          ImportedDocument imported = current.version();
          Map<String, Object> one = new LinkedHashMap<>();
          one.put("source", imported.origin().name());
          one.put("present", imported.document().isPresent());
          if (imported.origin() != Origin.STORE && current.startupProblem != null) {
            one.put("startupProblem", current.startupProblem);
          }
          Optional<ReplicaStatus> status =
              Optional.ofNullable(replicas.get(key)).map(Replica::status);
          status.flatMap(ReplicaStatus::refused).ifPresent(it -> one.put("refused", it.reason()));
          status.flatMap(ReplicaStatus::trouble).ifPresent(it -> one.put("trouble", it));
          all.put(key, one);
        });
    Optional.ofNullable(cacheProblem).ifPresent(it -> all.put("cacheProblem", it));
    if (!orderDifference.isEmpty()) {
      all.put("differsFromSpringOrder", orderDifference);
    }
    details.put("config", all);
  }

  @Override
  public boolean isRunning() {
    return running;
  }

  @Override
  public void stop() {
    // Waits for a refresh in progress, which must not overlap the destruction of beans.
    synchronized (this) {
      running = false;
    }
    replicas.values().forEach(Replica::close);
    replicas.clear();
  }
}
