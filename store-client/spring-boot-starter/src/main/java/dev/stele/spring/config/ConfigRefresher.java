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
import java.util.List;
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
  private final Consumer<Set<String>> refreshBeans;
  private final Map<String, CurrentDocument> documents = new ConcurrentHashMap<>();
  private final Map<String, Replica> replicas = new ConcurrentHashMap<>();
  private volatile @Nullable String cacheProblem;
  private volatile boolean running;
  private boolean accepted;
  private boolean retryScheduled;

  ConfigRefresher(
      StoreClient client,
      SteleConfigProperties properties,
      ConfigurableApplicationContext context,
      Consumer<Set<String>> refreshBeans) {
    this.client = client;
    this.properties = properties;
    this.context = context;
    this.refreshBeans = refreshBeans;
    for (PropertySource<?> source : context.getEnvironment().getPropertySources()) {
      if (source.getSource() instanceof CurrentDocument current) {
        documents.put(current.version.key.text(), current);
      }
    }
  }

  @Override
  public synchronized void start() {
    running = true;
    documents.forEach(
        (key, current) -> {
          ImportedDocument imported = current.version;
          if (imported.origin != Origin.STORE && !properties.deferred()) {
            LOG.warn(
                "could not import {} from Stele ({}); starting {}",
                key,
                current.startupProblem,
                imported.origin == Origin.CACHE ? "with the cached version" : "without it");
          }
          if (properties.refresh()) {
            replicas.put(
                key,
                client
                    .replica(Selector.key(imported.key))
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
    ImportedDocument before = current.version;
    try {
      ImportedDocument next =
          before.with(view.get(before.key).map(Fact::body), Origin.STORE, context.getEnvironment());
      replace(current, next);
    } catch (RuntimeException e) {
      LOG.warn("refused the new version of {}, and kept the last good one", key, e);
      return Verdict.refuse(Objects.requireNonNullElse(e.getMessage(), e.toString()));
    }
    writeCache();
    return Verdict.accept();
  }

  private void replace(CurrentDocument current, ImportedDocument next) {
    ImportedDocument before = current.version;
    Set<String> changed = next.difference(before);
    if (changed.isEmpty()) {
      current.version = next;
      return;
    }
    List<Runnable> trials = TrialBindings.passing(context);
    current.version = next;
    try {
      trials.forEach(Runnable::run);
      refreshBeans.accept(changed);
    } catch (RuntimeException refused) {
      current.version = before;
      refreshBeans.accept(changed);
      throw refused;
    }
    LOG.info("refreshed {} from {}", changed, next.key.text());
  }

  private void writeCache() {
    if (!running || !accepted || !StringUtils.hasText(properties.cacheFile())) {
      return;
    }
    try {
      CacheFile.write(
          Path.of(properties.cacheFile()),
          documents.values().stream().map(it -> it.version).toList());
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
          ImportedDocument imported = current.version;
          Map<String, Object> one = new LinkedHashMap<>();
          one.put("source", imported.origin.name());
          one.put("present", imported.document.isPresent());
          if (imported.origin != Origin.STORE && current.startupProblem != null) {
            one.put("startupProblem", current.startupProblem);
          }
          Optional<ReplicaStatus> status =
              Optional.ofNullable(replicas.get(key)).map(Replica::status);
          status.flatMap(ReplicaStatus::refused).ifPresent(it -> one.put("refused", it.reason()));
          status.flatMap(ReplicaStatus::trouble).ifPresent(it -> one.put("trouble", it));
          all.put(key, one);
        });
    Optional.ofNullable(cacheProblem).ifPresent(it -> all.put("cacheProblem", it));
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
