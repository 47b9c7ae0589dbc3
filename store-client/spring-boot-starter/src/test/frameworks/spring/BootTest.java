// SPDX-License-Identifier: Apache-2.0
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.server.testing.StoreExtension;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;

/** A Spring Boot application gets a working client from the starter. */
class BootTest {
  @RegisterExtension static final StoreExtension STORE = StoreExtension.nodes(1).build();

  @EnableAutoConfiguration
  static class Application {}

  @Test
  void theClientBeanReads() {
    try (var context =
        SpringApplication.run(
            Application.class,
            "--stele.endpoints=" + STORE.endpoints(),
            "--stele.request-timeout=1m",
            "--spring.main.web-application-type=none")) {
      StoreClient store = context.getBean(StoreClient.class);
      assertTrue(store.facts().get(Keys.desired("prod/web")).join().fact().isEmpty());
    }
  }
}
