// SPDX-License-Identifier: Apache-2.0
package example.machines;

import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

/** Every instance schedules this job, and one at a time runs it. */
@Component
class ReportJob {
  private static final Logger LOG = LoggerFactory.getLogger(ReportJob.class);

  @Scheduled(fixedDelay = 1_000)
  @SchedulerLock(name = "report", lockAtLeastFor = "1s")
  public void run() throws InterruptedException {
    LOG.info("report started");
    try {
      Thread.sleep(2_000); // A real job would work here.
    } finally {
      LOG.info("report ended");
    }
  }
}
