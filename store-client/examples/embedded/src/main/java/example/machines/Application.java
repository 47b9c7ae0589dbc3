// SPDX-License-Identifier: Apache-2.0
package example.machines;

import dev.stele.client.Calls;
import dev.stele.client.ConnectionStatus;
import dev.stele.client.StoreClient;
import dev.stele.client.error.OutcomeUnknownException;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.kind.KindPolicy;
import java.time.Duration;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.context.annotation.Bean;
import org.springframework.http.client.SimpleClientHttpRequestFactory;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.web.client.RestClient;

/** A small control plane. Its first three instances are also the three nodes of its store. */
@SpringBootApplication
@EnableScheduling
@EnableSchedulerLock(defaultLockAtMostFor = "20s")
public class Application {
  private static final Logger LOG = LoggerFactory.getLogger(Application.class);

  public static void main(String[] arguments) {
    SpringApplication.run(Application.class, arguments);
  }

  /** Without timeouts, a call to an instance that was just cut off would hang. */
  @Bean
  @LoadBalanced
  RestClient.Builder loadBalanced() {
    SimpleClientHttpRequestFactory requests = new SimpleClientHttpRequestFactory();
    requests.setConnectTimeout(Duration.ofSeconds(2));
    requests.setReadTimeout(Duration.ofSeconds(2));
    return RestClient.builder().requestFactory(requests);
  }

  /** Spring reports the application as ready only once this has returned. */
  @Bean
  ApplicationRunner declareKinds(StoreClient store) {
    return arguments -> {
      while (true) {
        try {
          Calls.await(store.facts().declare(Machine.KIND, KindPolicy.json()));
          Calls.await(store.facts().declare(Machine.Status.KIND, KindPolicy.json()));
          return;
        } catch (UnavailableException | OutcomeUnknownException noQuorum) {
          if (Calls.await(store.connectionStatus()).state() == ConnectionStatus.State.CLOSED) {
            throw new IllegalStateException("stopped before the cluster had a leader", noQuorum);
          }
          LOG.info("waiting for the other instances: {}", noQuorum.getMessage());
        }
      }
    };
  }
}
