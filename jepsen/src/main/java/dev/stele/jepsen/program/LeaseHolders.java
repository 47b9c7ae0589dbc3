// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.program;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.Watch;
import dev.stele.client.WatchEvent;
import dev.stele.jepsen.program.Timeline.Event;
import dev.stele.jepsen.program.Timeline.EventType;
import dev.stele.proto.v1.LeaseHolding;
import dev.stele.server.testing.failover.FailoverEvidence;
import dev.stele.server.testing.failover.Grant;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Follows which instance holds which lease. Thread-safe. */
public final class LeaseHolders {
  private static final String EXPIRY_AUTHOR = "store";
  private static final Pattern NUMBER = Pattern.compile("(?<![0-9])[0-9]{1,9}(?![0-9])");

  private final StoreClient operator;
  private final List<Instance> instances;
  private final Timeline timeline;
  private final FailoverEvidence evidence;
  private final Map<String, Held> held = new TreeMap<>();
  private @Nullable Watch watch;

  /**
   * A lease that is held.
   *
   * @param instance empty unless the holder's name has the name or a process id of just one
   * @param since on the timeline
   */
  public record Held(
      String name, long token, String holder, Optional<Instance> instance, double since) {}

  LeaseHolders(
      StoreClient operator,
      List<Instance> instances,
      Timeline timeline,
      FailoverEvidence evidence) {
    this.operator = operator;
    this.instances = instances;
    this.timeline = timeline;
    this.evidence = evidence;
  }

  synchronized void start() {
    watch =
        operator
            .watch(Selector.prefix("lease/"))
            .from(operator.lastRevision() + 1)
            .start(batch -> batch.events().forEach(this::changed));
  }

  private synchronized void changed(WatchEvent event) {
    String name = event.key().text().substring("lease/".length());
    Optional.ofNullable(held.remove(name)).ifPresent(this::ended);
    if (event.fact().isEmpty()) {
      evidence.ended(name, event.by().equals(EXPIRY_AUTHOR));
      return;
    }
    try {
      LeaseHolding lease = LeaseHolding.parseFrom(event.fact().get().body());
      Duration ttl = Duration.ofMillis(lease.getTtlMillis());
      String holder = lease.getHolder();
      Optional<Instance> instance = find(holder);
      held.put(name, new Held(name, event.revision(), holder, instance, timeline.now()));
      evidence.granted(new Grant(name, ttl, holder, instance.map(Instance::toString)));
    } catch (InvalidProtocolBufferException e) {
      throw new IllegalStateException("cannot decode the lease " + name, e);
    }
  }

  private Optional<Instance> find(String holder) {
    List<Long> numbers =
        NUMBER.matcher(holder).results().map(number -> Long.valueOf(number.group())).toList();
    List<Instance> matches =
        instances.stream()
            .filter(instance ->
                holder.matches(".*" + instance + "(\\D.*)?")
                    || numbers.stream().anyMatch(instance::hasProcess))
            .toList();
    // A number in a host name or a random suffix can be a thread's id in another instance.
    return matches.size() == 1 ? Optional.of(matches.get(0)) : Optional.empty();
  }

  private void ended(Held lease) {
    String source = lease.instance().map(Instance::toString).orElse("other");
    String text =
        "holds " + lease.name() + " with token " + lease.token() + " as " + lease.holder();
    timeline.add(new Event(lease.since(), timeline.now(), EventType.LEASE, source, text));
  }

  /** Whether some lease has had its holder for this long. */
  public synchronized boolean hasOneOlderThan(Duration age) {
    return held.values().stream().anyMatch(it -> timeline.now() - it.since() >= age.toSeconds());
  }

  /** What the faults have shown so far. */
  public FailoverEvidence evidence() {
    return evidence;
  }

  public synchronized List<Held> current() {
    return List.copyOf(held.values());
  }

  synchronized void stop() {
    Optional.ofNullable(watch).ifPresent(Watch::close);
    held.values().forEach(this::ended);
    held.clear();
  }
}
