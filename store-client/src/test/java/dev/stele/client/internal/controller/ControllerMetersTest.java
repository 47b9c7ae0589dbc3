// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.controller.Controller;
import dev.stele.client.controller.Controller.ControllerStatus;
import dev.stele.client.controller.Controller.Trouble;
import dev.stele.client.controller.ControllerMeters;
import dev.stele.client.controller.Elector;
import dev.stele.client.controller.Elector.ElectorState;
import dev.stele.client.controller.Elector.ElectorStatus;
import dev.stele.client.controller.ElectorMeters;
import dev.stele.client.controller.Problem;
import dev.stele.client.controller.Workers;
import dev.stele.client.controller.Workers.WorkersStatus;
import dev.stele.client.controller.WorkersMeters;
import dev.stele.client.replica.ReplicaMeters;
import dev.stele.client.replica.ReplicaStatus;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

/** Gauges have what the status says. */
final class ControllerMetersTest {
  private static final Problem PROBLEM = new Problem("take an item", 3, "away");
  private static final ElectorStatus PAUSING =
      new ElectorStatus(ElectorState.PAUSING, OptionalLong.empty(), Optional.of("away"));

  @Test
  void workersElectorsAndReplicasHaveMetersToo() {
    WorkersStatus status = new WorkersStatus(PAUSING, 2, 5, List.of(PROBLEM));
    Workers workers =
        SimulatedParts.instead(
            Workers.class,
            (proxy, method, arguments) -> method.getName().equals("status") ? status : 2);
    Elector elector = SimulatedParts.instead(Elector.class, (proxy, method, arguments) -> PAUSING);
    ReplicaStatus empty =
        new ReplicaStatus(Optional.empty(), Optional.empty(), Optional.of("away"), List.of());
    SimpleMeterRegistry registry = new SimpleMeterRegistry();
    new WorkersMeters("jobs", workers).bindTo(registry);
    new ElectorMeters("billing", elector).bindTo(registry);
    new ReplicaMeters("routes", () -> empty).bindTo(registry);

    assertThat(registry.get("stele.workers.running").gauge().value()).isEqualTo(2);
    assertThat(registry.get("stele.workers.problems").gauge().value()).isEqualTo(1);
    assertThat(registry.get("stele.workers.given.up").functionCounter().count()).isEqualTo(5);
    assertThat(registry.get("stele.elector.leading").gauge().value()).isZero();
    assertThat(registry.get("stele.elector.trouble").gauge().value()).isEqualTo(1);
    assertThat(registry.get("stele.replica.age").gauge().value()).isNaN();
    assertThat(registry.get("stele.replica.trouble").gauge().value()).isEqualTo(1);
    assertThat(registry.get("stele.replica.refusing").gauge().value()).isZero();
    // Also keeps them from the garbage collector: the registry references them weakly.
    assertThat(workers.status().lease()).isEqualTo(elector.status());
  }

  @Test
  void eachGaugeReadsTheStatus() {
    Trouble trouble = new Trouble("a", 10, "away");
    ControllerStatus status =
        new ControllerStatus(
            new ElectorStatus(ElectorState.LEADING, OptionalLong.of(7), Optional.empty()),
            Optional.of(Duration.ofMillis(1_500)),
            3,
            40,
            1,
            List.of(trouble),
            List.of(trouble, trouble),
            false,
            List.of(PROBLEM),
            Optional.empty());
    Controller controller =
        SimulatedParts.instead(Controller.class, (proxy, method, arguments) -> status);
    SimpleMeterRegistry registry = new SimpleMeterRegistry();
    new ControllerMeters("web", controller).bindTo(registry);
    assertThat(registry.get("stele.workqueue.depth").tag("lane", "change").gauge().value())
        .isEqualTo(3);
    assertThat(registry.get("stele.workqueue.depth").tag("lane", "bulk").gauge().value())
        .isEqualTo(40);
    assertThat(registry.get("stele.cache.age").tag("controller", "web").gauge().value())
        .isEqualTo(1.5);
    assertThat(registry.get("stele.controller.failing").gauge().value()).isEqualTo(1);
    assertThat(registry.get("stele.controller.stuck").gauge().value()).isEqualTo(2);
    assertThat(registry.get("stele.controller.problems").gauge().value()).isEqualTo(1);
    assertThat(registry.get("stele.controller.ready").gauge().value()).isZero();
    assertThat(registry.get("stele.controller.leading").gauge().value()).isEqualTo(1);
  }
}
