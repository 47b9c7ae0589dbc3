// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.demo;

import dev.stele.cli.ClientFiles;
import dev.stele.cli.Terminal;
import dev.stele.cli.console.ConsoleOptions;
import dev.stele.cli.console.NodeConnector;
import dev.stele.client.error.SteleException;
import dev.stele.server.api.console.ConsoleProxy;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/** {@code stele demo --console}: the control plane of a small shop, at a few writes a second. */
final class ConsoleDemo {
  /** These run without a pause, so that there is some history when the console opens. */
  private static final int FIRST_TICKS = 12;

  private ConsoleDemo() {}

  /** Runs until it is interrupted, and leaves nothing behind. */
  static int run(Terminal terminal, ConsoleOptions console)
      throws IOException, InterruptedException {
    try (DemoCluster demoCluster = new DemoCluster(terminal, true)) {
      demoCluster.plan().makeCertificates(Callers.names());
      ClientFiles admin = demoCluster.plan().files(Callers.ADMIN);
      try (NodeConnector connector = new NodeConnector(Optional.of(admin), Callers.TIMEOUT);
          ConsoleProxy proxy =
              console.listen(terminal, demoCluster.endpoints(), connector, Callers.TIMEOUT);
          Callers callers = new Callers(terminal, demoCluster);
          EtcdWorkload etcd = new EtcdWorkload(demoCluster.plan())) {
        terminal
            .out()
            .println("Starting three Stele nodes on this machine, with TLS and permissions.");
        terminal.out().flush();
        demoCluster.startNodes();
        callers.grantRoles();
        List<Workload> workloads =
            List.of(
                new ServiceWorkload(callers),
                new RolloutWorkload(callers),
                new FleetWorkload(callers),
                new LeaseWorkload(callers.as("scheduler")),
                etcd);
        for (Workload workload : workloads) {
          workload.start();
        }
        for (int tick = 0; tick < FIRST_TICKS; tick++) {
          step(terminal, workloads, tick);
        }
        terminal
            .out()
            .printf(
                Locale.ROOT,
                "The demo runs until Ctrl-C, and then deletes its data. To use the CLI with it:%n"
                    + "  export STELE_ENDPOINTS=%s STELE_CA='%s' STELE_CERT='%s'%n",
                demoCluster.endpoints(),
                admin.authorities(),
                admin.certificate());
        console.show(terminal, proxy);
        for (int tick = FIRST_TICKS; ; tick++) {
          TimeUnit.SECONDS.sleep(1);
          step(terminal, workloads, tick);
        }
      }
    }
  }

  /** The user may kill nodes and edit the data, so a failure does not stop the demo. */
  private static void step(Terminal terminal, List<Workload> workloads, int tick)
      throws InterruptedException {
    for (Workload workload : workloads) {
      try {
        workload.step(tick);
      } catch (SteleException | StatusRuntimeException | IllegalArgumentException e) {
        terminal.note("the demo skips a change: " + e.getMessage());
      }
    }
  }
}
