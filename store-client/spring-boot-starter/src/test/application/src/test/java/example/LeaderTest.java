// SPDX-License-Identifier: Apache-2.0
package example;

import static org.awaitility.Awaitility.await;

import dev.stele.spring.test.AutoConfigureStele;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.TestConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.integration.support.leader.LockRegistryLeaderInitiator;
import org.springframework.integration.support.locks.DistributedLock;
import org.springframework.integration.support.locks.LockRegistry;

@SpringBootTest(properties = "stele.lock-registry.enabled=true")
@AutoConfigureStele
class LeaderTest {
  @Autowired LockRegistryLeaderInitiator initiator;

  @TestConfiguration
  static class Election {
    @Bean
    LockRegistryLeaderInitiator leaderInitiator(LockRegistry<DistributedLock> locks) {
      return new LockRegistryLeaderInitiator(locks);
    }
  }

  @Test
  void isElected() {
    await().atMost(Duration.ofSeconds(60)).until(() -> initiator.getContext().isLeader());
  }
}
