// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.registry;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.ServiceListener;
import dev.stele.client.ServiceWatch;
import dev.stele.client.controller.Problem;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.background.BackgroundSteps;
import dev.stele.client.internal.background.RunningCalls;
import dev.stele.client.internal.check.ClientClosed;
import dev.stele.client.internal.check.Names;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.facts.PrefixCache.Listener;
import dev.stele.client.kind.Endpoint;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Passes on the changes that matter to a listener of one service. A watch that fails is restarted,
 * unless the listener handles {@link ServiceListener#onEnd}. Thread-safe.
 */
final class ServiceFollower implements ServiceWatch, Listener<Endpoint> {
  private static final long FIRST_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final long MAX_PAUSE_NANOS = TimeUnit.MINUTES.toNanos(1);
  private static final String REACH = "reach the store";
  private static final String DELIVER = "deliver the endpoints";

  private final String service;
  private final ServiceListener listener;
  private final Function<Listener<Endpoint>, ServiceWatch> source;
  private final Scheduler time;
  private final BackgroundSteps steps;
  private final RunningCalls running;
  private volatile @Nullable Map<String, Endpoint> delivered;
  private volatile @Nullable ServiceWatch watch;
  private volatile boolean closed;

  /**
   * Does not watch yet.
   *
   * @param source starts a watch
   */
  ServiceFollower(
      String service,
      ServiceListener listener,
      Scheduler time,
      Function<Listener<Endpoint>, ServiceWatch> source) {
    this.service = Names.name("the service", service);
    this.listener = Objects.requireNonNull(listener, "listener");
    this.source = source;
    this.time = time;
    this.steps = new BackgroundSteps("the watch of service " + service, time);
    this.running = new RunningCalls(steps.owner(), time);
  }

  ServiceWatch begin() {
    ServiceWatch started = source.apply(this);
    watch = started;
    if (closed) {
      started.close();
    }
    return this;
  }

  @Override
  public void onFacts(SortedMap<FactKey<Endpoint>, Fact<Endpoint>> all, long revision) {
    Map<String, Endpoint> now = DefaultServices.instances(service, all.values());
    if (!now.equals(delivered)) {
      // A call that throws may have applied a part of its endpoints.
      delivered = null;
      running.run(DELIVER, () -> listener.onEndpoints(now, revision));
      delivered = now;
    }
    steps.succeeded(DELIVER);
  }

  @Override
  public void onLive() {
    steps.succeeded(REACH);
  }

  @Override
  public void onTrouble(Throwable cause) {
    steps.failed(REACH, ApplicationCode.text(cause.getMessage()));
    listener.onTrouble(String.valueOf(cause.getMessage()));
  }

  @Override
  public void onEnd(Optional<Throwable> cause) {
    if (closed) {
      return;
    }
    steps.forget(REACH);
    if (cause.isEmpty()) {
      closed = true;
      listener.onEnd(ClientClosed.exception());
      return;
    }
    int failures = steps.failed(DELIVER, cause.get());
    if (handlesEnd()) {
      listener.onEnd(cause.get());
    } else {
      time.schedule(
          steps.backoffNanos(failures, FIRST_PAUSE_NANOS, MAX_PAUSE_NANOS), this::restart);
    }
  }

  /** Such a listener may start a new watch by itself. No other could learn of the end. */
  private boolean handlesEnd() {
    try {
      return listener.getClass().getMethod("onEnd", Throwable.class).getDeclaringClass()
          != ServiceListener.class;
    } catch (NoSuchMethodException renamed) {
      return true;
    }
  }

  private void restart() {
    // It throws only if the client is closed.
    if (!closed && ApplicationCode.run(this::begin) != null) {
      closed = true;
    }
  }

  @Override
  public List<Problem> problems() {
    List<Problem> all = new ArrayList<>(steps.problems());
    all.addAll(running.problems());
    return closed ? List.of() : List.copyOf(all);
  }

  @Override
  public void close() {
    closed = true;
    Optional.ofNullable(watch).ifPresent(ServiceWatch::close);
  }
}
