// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.discovery;

import dev.stele.client.KeptMember;
import dev.stele.client.Registration;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.Member;
import dev.stele.spring.internal.HealthDetails;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.cloud.client.discovery.event.InstanceRegisteredEvent;
import org.springframework.cloud.client.serviceregistry.AutoServiceRegistration;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.ApplicationListener;
import org.springframework.context.SmartLifecycle;

/**
 * Keeps this instance registered once the application is ready. In the default lifecycle phase, it
 * stops before the web server, the client and an embedded node. Thread-safe.
 */
final class ServiceRegistrar
    implements SmartLifecycle,
        AutoServiceRegistration,
        HealthDetails,
        ApplicationListener<AvailabilityChangeEvent<ReadinessState>> {
  private static final Logger LOG = LoggerFactory.getLogger(ServiceRegistrar.class);

  private final StoreClient client;
  private final SteleDiscoveryProperties properties;
  private final Supplier<Optional<Registration>> describe;
  private final ApplicationEventPublisher events;
  private final @Nullable ReadinessGroup group;
  private Optional<Registration> registration = Optional.empty();
  private boolean ready;
  private volatile boolean running;
  private volatile @Nullable KeptMember member;

  ServiceRegistrar(
      StoreClient client,
      SteleDiscoveryProperties properties,
      Supplier<Optional<Registration>> describe,
      ApplicationEventPublisher events,
      @Nullable ReadinessGroup group) {
    this.client = client;
    this.properties = properties;
    this.describe = describe;
    this.events = events;
    this.group = group;
  }

  @Override
  public synchronized void start() {
    registration = describe.get();
    if (registration.isEmpty()) {
      LOG.info(
          "not registering with Stele: there is no web server, and stele.cloud.discovery.port is not set");
    }
    running = true;
    update();
  }

  @Override
  public synchronized void onApplicationEvent(AvailabilityChangeEvent<ReadinessState> event) {
    ready = event.getState() == ReadinessState.ACCEPTING_TRAFFIC;
    update();
  }

  private synchronized void update() {
    if (group != null && running && ready && registration.isPresent()) {
      group.start(this::update);
    }
    boolean serving = ready && (group == null || group.problem().isEmpty());
    if (member != null) {
      member.report(serving ? Member.Health.HEALTHY : Member.Health.DRAINING);
    } else if (running && serving && registration.isPresent()) {
      member = client.members().keepRegistered(registration.get());
      member.addListener(
          incarnation -> events.publishEvent(new InstanceRegisteredEvent<>(this, properties)));
    }
  }

  @Override
  public void stop() {
    KeptMember leaving;
    synchronized (this) {
      running = false;
      leaving = member;
      member = null;
      if (group != null) {
        group.stop();
      }
    }
    if (leaving != null) {
      leaving.close();
      try {
        TimeUnit.MILLISECONDS.sleep(properties.shutdownDelay().toMillis());
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }

  @Override
  public boolean isRunning() {
    return running;
  }

  @Override
  public void addTo(Map<String, Object> details) {
    KeptMember kept = member;
    Map<String, Object> own = new LinkedHashMap<>();
    own.put("registered", kept != null && kept.current().isPresent());
    if (kept != null) {
      own.put("member", kept.name());
      own.put("problems", kept.problems().stream().map(Object::toString).toList());
    }
    if (group != null) {
      group.problem().ifPresent(it -> own.put("notReady", it));
    }
    details.put("registration", own);
  }
}
