// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.run;

import dev.stele.client.StoreClient;
import dev.stele.jepsen.run.CellResult.WorkloadResult;
import dev.stele.jepsen.run.CellRun.RunningWorkloads.Part;
import dev.stele.jepsen.run.SandboxRun.WorkloadCheck;
import dev.stele.jepsen.workload.HistoryRecorder;
import dev.stele.jepsen.workload.HistoryRecorder.Clock;
import dev.stele.jepsen.workload.HistoryRecorder.Leaders;
import dev.stele.jepsen.workload.Workers;
import dev.stele.jepsen.workload.Workers.Clients;
import dev.stele.jepsen.workload.Workload.KeySpace;
import dev.stele.jepsen.workload.Workload.Workloads;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;

/** A few requests per second that check durability and linearizability during a liveness run. */
public final class BackgroundLoad {
  private static final Workers.Load LOAD = new Workers.Load(2, Duration.ofMillis(400));

  private final List<Part> parts = new ArrayList<>();

  public BackgroundLoad(StoreClient client, SplittableRandom random) {
    Clock clock = new Clock();
    Clients clients = new Clients(client);
    for (Workloads workload : List.of(Workloads.SET, Workloads.REGISTER)) {
      HistoryRecorder recorder = new HistoryRecorder(clock, new Leaders());
      KeySpace space = new KeySpace(KeySpace.KIND + "/" + workload.id() + "/");
      Workers workers = new Workers(workload.in(space), recorder, clients, LOAD, random.split());
      parts.add(new Part(workload, recorder, workers));
      workers.start();
    }
  }

  /**
   * Stops the workloads, writes their histories to {@code folder}, and checks them.
   *
   * @param finalReads whether the cluster can answer reads of everything that was written
   * @throws IOException if a workload failed, so that its history proves nothing
   */
  public List<WorkloadResult> check(boolean finalReads, Path folder)
      throws IOException, InterruptedException {
    parts.forEach(part -> part.workers().stop());
    List<WorkloadResult> results = new ArrayList<>();
    for (Part part : parts) {
      part.workers().conclude(finalReads);
      results.add(new WorkloadCheck(folder).check(part, List.of(), "liveness", Map.of()));
      if (finalReads && !part.workers().problems().isEmpty()) {
        throw new IOException("a workload failed: " + part.workers().problems());
      }
    }
    return results;
  }
}
