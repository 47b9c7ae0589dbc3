// SPDX-License-Identifier: Apache-2.0
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.stele.client.FactKey;
import dev.stele.client.StoreClient;
import dev.stele.client.controller.Controller;
import dev.stele.client.controller.ControllerMeters;
import dev.stele.client.controller.Next;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.Kinds;
import dev.stele.server.testing.StoreExtension;
import io.micrometer.core.instrument.observation.DefaultMeterObservationHandler;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.micrometer.observation.ObservationRegistry;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.slf4j.LoggerFactory;

/** Uses Stele together with JUnit, Jackson, Micrometer and an SLF4J provider. */
public class LibrariesTest {
  @RegisterExtension static final StoreExtension STORE = StoreExtension.nodes(1).build();

  public record Machine(String zone, int cpus) {}

  @Test
  void aControllerReceivesARecordAndIsMeasured() throws Exception {
    assertTrue(LoggerFactory.getLogger("example").isErrorEnabled(), "SLF4J has a provider");
    SimpleMeterRegistry meters = new SimpleMeterRegistry();
    ObservationRegistry observations = ObservationRegistry.create();
    observations.observationConfig().observationHandler(new DefaultMeterObservationHandler(meters));
    FactKind<Machine> kind = Kinds.json("machine", Machine.class);
    CompletableFuture<Machine> seen = new CompletableFuture<>();
    try (StoreClient store =
        StoreClient.builder()
            .endpoints(STORE.endpoints())
            .requestTimeout(Duration.ofMinutes(1))
            .observationRegistry(observations)
            .build()) {
      store.facts().declare(kind).join();
      store.facts().put(FactKey.of(kind, "m1"), new Machine("eu-1", 8)).join();
      try (Controller controller =
          store
              .controller("machines")
              .of(kind, "")
              .start(
                  pass -> {
                    seen.complete(pass.fact().orElseThrow().body());
                    return Next.done();
                  })) {
        assertEquals(new Machine("eu-1", 8), seen.get(2, TimeUnit.MINUTES));
        assertTrue(meters.getMeters().size() > 0, "calls are observed");
        new ControllerMeters("machines", controller).bindTo(meters);
        assertEquals(0, meters.get("stele.controller.stuck").gauge().value());
      }
    }
  }
}
