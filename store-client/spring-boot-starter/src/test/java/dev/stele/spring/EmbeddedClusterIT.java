// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.port.Membership;
import dev.stele.server.testing.FreePorts;
import dev.stele.tls.CertificateIssuer;
import dev.stele.tls.CertificateName;
import dev.stele.tls.PemFiles;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.health.contributor.Status;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;

/** Three application contexts, each with an embedded node. */
@Tag("integration")
final class EmbeddedClusterIT {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final List<Integer> ALL = List.of(0, 1, 2);

  @TempDir private Path data;

  private final int firstPort = FreePorts.findRow(9);
  private final Map<Integer, AnnotationConfigApplicationContext> instances = new TreeMap<>();

  @BeforeEach
  void formCluster() throws IOException {
    Files.writeString(data.resolve("secret"), "only-for-this-test\n");
    ALL.forEach(instance -> start(instance, TestPropertyValues.empty()));
    everyInstanceWrites();
  }

  @AfterEach
  void stop() {
    instances.values().parallelStream().forEach(AnnotationConfigApplicationContext::close);
  }

  /** "An existing cluster" in security.md. */
  @Test
  void everyInstanceWritesAtEachStepOfEnablingTls() throws Exception {
    issueCertificates();
    TestPropertyValues require =
        TestPropertyValues.of(
            "stele.embedded.tls.ca=" + data.resolve("ca.crt"),
            "stele.embedded.tls.cert=" + data.resolve("${id}.crt"),
            "stele.embedded.tls.key=" + data.resolve("${id}.key"));
    TestPropertyValues allow = require.and("stele.embedded.settings.tls.mode=allow");

    roll(allow.and("stele.tls.use-node-certificate=false"));
    putPermission("grant/admin", "name spiffe://stele/client/alice\nrole admin");
    // The default, on which applications of earlier releases rely for their identity.
    roll(allow);
    for (var instance : instances.values()) {
      MeterRegistry meters = new SimpleMeterRegistry();
      instance.getBean("steleNodeMeters", MeterBinder.class).bindTo(meters);
      await()
          .atMost(TIMEOUT)
          .ignoreExceptions()
          .until(() -> meters.get("stele.api.plaintext.connections").gauge().value() == 0);
    }
    roll(require);
    for (String mode : List.of("observe", "enforce")) {
      putPermission("mode", mode);
      everyInstanceWrites();
    }
  }

  @Test
  void aMajorityThatLosesItsDataWaitsUntilItIsBack() throws IOException {
    List<Integer> majority = List.of(1, 2);
    for (int instance : majority) {
      Files.move(data.resolve("n" + instance), data.resolve("away" + instance));
    }
    for (int instance : majority) {
      await()
          .atMost(TIMEOUT)
          .until(() -> node(instance).whyNotReady().orElse("").contains("cannot restart"));
      Files.move(data.resolve("away" + instance), data.resolve("n" + instance));
    }
    everyInstanceWrites();
  }

  @Test
  @ExtendWith(OutputCaptureExtension.class)
  void anUnlistedAndARemovedInstanceAreOnlyClients(CapturedOutput output) throws Exception {
    start(3, TestPropertyValues.empty());
    assertIsOnlyAClient(3);
    assertThat(data.resolve("n3")).doesNotExist();

    await()
        .atMost(TIMEOUT)
        .until(() -> {
          for (int instance : ALL) {
            StoreServer server = node(instance).server();
            if (server.nodeId().equals(server.leadership().standing().leader().orElse(""))) {
              long deadline = System.nanoTime() + TIMEOUT.toNanos();
              var change =
                  instance == 2 ? new Membership.Transfer("n0") : new Membership.Remove("n2");
              server.membership().change(change, deadline).get(2, TimeUnit.MINUTES);
            }
          }
          return node(2).isClientOnly();
        });
    assertIsOnlyAClient(2);
    instances.get(2).close();
    start(2, TestPropertyValues.empty());
    assertIsOnlyAClient(2);
    assertThatThrownBy(node(2)::server).hasMessageContaining("n2 is only a client");

    instances.get(2).close();
    Files.move(data.resolve("n2"), data.resolve("lost"));
    int logged = output.length();
    start(2, TestPropertyValues.empty());
    await().atMost(TIMEOUT).until(node(2)::isClientOnly);
    assertIsOnlyAClient(2);
    assertThat(health(2).getDetails().get("reason"))
        .asString()
        .contains("not a member", "stele cluster add");
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() ->
            assertThat(output.toString().substring(logged).lines())
                .filteredOn(line -> line.contains("n2 is only a client"))
                .singleElement()
                .asString()
                .contains("WARN", "not a member", "stele cluster add"));

    var add = new Membership.Add(node(2).config().address(), false);
    await()
        .atMost(TIMEOUT)
        .until(() -> {
          for (int instance : List.of(0, 1)) {
            long deadline = System.nanoTime() + TIMEOUT.toNanos();
            node(instance).server().membership().change(add, deadline).get(2, TimeUnit.MINUTES);
          }
          return node(2).server().whyNotReady().isEmpty();
        });
    assertThat(node(2).isClientOnly()).isFalse();

    instances.get(2).close();
    instances.get(0).close();
    await().atMost(TIMEOUT).until(() -> health(3).getStatus().equals(Status.DOWN));
  }

  private void assertIsOnlyAClient(int instance) throws Exception {
    assertThat(node(instance).isClientOnly()).isTrue();
    StoreClient client = instances.get(instance).getBean(StoreClient.class);
    client
        .facts()
        .put(Keys.desired("web"), DesiredState.replicas(instance))
        .get(2, TimeUnit.MINUTES);
    await().atMost(TIMEOUT).until(() -> health(instance).getStatus().equals(Status.UP));
    assertThat(health(instance).getDetails()).containsEntry("role", "CLIENT");
  }

  private Health health(int instance) {
    return instances
        .get(instance)
        .getBean("steleNodeHealthIndicator", HealthIndicator.class)
        .health();
  }

  private void roll(TestPropertyValues properties) {
    for (int instance : ALL) {
      instances.get(instance).close();
      start(instance, properties);
      everyInstanceWrites();
    }
  }

  private void start(int instance, TestPropertyValues properties) {
    String nodes =
        ALL.stream()
            .map(i -> "n%s=127.0.0.1:%s/127.0.0.1:%s".formatted(i, port(i), port(i) + 1))
            .collect(Collectors.joining(","));
    AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
    properties
        .and(
            "id=n" + instance,
            "stele.request-timeout=60s",
            "stele.embedded.node-id=${id}",
            "stele.embedded.data-dir=" + data.resolve("${id}"),
            "stele.embedded.nodes=" + nodes,
            "stele.embedded.secret-file=" + data.resolve("secret"),
            "stele.embedded.max-heap=90MB",
            "stele.embedded.settings.raft.min-free-space=0B",
            "stele.embedded.settings.storage.reserve=0B")
        .applyTo(context);
    context.register(SteleAutoConfiguration.class, SteleEmbeddedAutoConfiguration.class);
    context.refresh();
    instances.put(instance, context);
  }

  private void everyInstanceWrites() {
    await()
        .atMost(TIMEOUT)
        .until(() -> ALL.stream().allMatch(i -> node(i).whyNotReady().isEmpty()));
    for (var instance : instances.values()) {
      StoreClient client = instance.getBean(StoreClient.class);
      client.facts().put(Keys.desired("web"), DesiredState.replicas(3)).join();
    }
  }

  private void putPermission(String name, String body) {
    await()
        .atMost(TIMEOUT)
        .until(() -> {
          StoreServer server = node(0).server();
          String leader = server.leadership().standing().leader().orElse("n0");
          server = node(Integer.parseInt(leader.substring(1))).server();
          long before = server.revision();
          server.putPermission(name, body, TIMEOUT).join();
          return server.revision() > before;
        });
  }

  private void issueCertificates() throws IOException {
    Duration life = Duration.ofDays(365);
    CertificateIssuer issuer = CertificateIssuer.create("stele", Instant.now(), life);
    PemFiles.write(data.resolve("ca.crt"), List.of(issuer.certificate()), true);
    for (int instance : ALL) {
      String id = "n" + instance;
      CertificateIssuer.Issued issued =
          issuer.node(CertificateName.node("stele", id), List.of("127.0.0.1"), Instant.now(), life);
      PemFiles.write(data.resolve(id + ".key"), issued.key(), true);
      PemFiles.write(data.resolve(id + ".crt"), List.of(issued.certificate()), true);
    }
  }

  private SteleNode node(int instance) {
    return instances.get(instance).getBean(SteleNode.class);
  }

  private int port(int instance) {
    return firstPort + 3 * instance;
  }
}
