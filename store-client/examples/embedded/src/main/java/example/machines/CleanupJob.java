// SPDX-License-Identifier: Apache-2.0
package example.machines;

import dev.stele.client.FencedLock;
import dev.stele.client.StoreClient;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

/** A job under Stele's own lock. Unlike ShedLock's, it has a token for fencing other systems. */
@Component
class CleanupJob {
  private static final Logger LOG = LoggerFactory.getLogger(CleanupJob.class);

  private final FencedLock lock;

  CleanupJob(StoreClient store) {
    lock = store.lock("cleanup");
  }

  @Scheduled(fixedDelay = 1_000)
  void run() throws InterruptedException {
    if (!lock.tryLock()) {
      return;
    }
    try {
      LOG.info("cleanup started with token {}", lock.token());
      Thread.sleep(500); // A real job would work here.
    } finally {
      LOG.info("cleanup ended");
      lock.unlock();
    }
  }
}
