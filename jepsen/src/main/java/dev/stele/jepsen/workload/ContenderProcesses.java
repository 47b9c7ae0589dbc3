// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.workload;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.stele.client.StoreClient;
import dev.stele.jepsen.program.Background;
import dev.stele.jepsen.program.Instances;
import dev.stele.jepsen.workload.Workload.KeySpace;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;

/**
 * Runs the controllers and lock holders of workloads in processes of their own, which can be killed
 * and paused. They reach their {@link Ledger} over a socket that no partition cuts.
 */
public final class ContenderProcesses {
  private static final long TICK_MILLIS = 200;
  private static final String LOCKS = "locks";
  private static final int LOCK_THREADS = 6;

  private ContenderProcesses() {}

  /** Starts processes that each take part in every controller and lock workload. */
  public static void start(List<Workers> workloads, Instances instances)
      throws IOException, InterruptedException {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(List.of("-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"));
    command.addAll(List.of("-XX:-UsePerfData", "-cp", System.getProperty("java.class.path")));
    command.add(ContenderProcesses.class.getName());
    for (Workers workers : workloads) {
      if (workers.workload() instanceof ControllerWorkload controller) {
        command.add(listen(controller.ledger()) + ":" + controller.runElsewhere());
      } else if (workers.workload() instanceof LockWorkload locks) {
        command.add(listen(locks.ledger()) + ":" + LOCKS + ":" + locks.prefix());
      }
    }
    instances.start(ControllerWorkload.CONTENDERS, command, List.of());
  }

  /** Serves a ledger until this process ends, and returns the port. */
  private static int listen(Ledger ledger) throws IOException {
    ServerSocket listening = new ServerSocket(0, 0, InetAddress.getLoopbackAddress());
    Background.start(
        "ledger",
        () -> {
          while (true) {
            Socket caller = listening.accept();
            Background.start("ledger-caller", () -> serve(ledger, caller));
          }
        });
    return listening.getLocalPort();
  }

  private static void serve(Ledger ledger, Socket caller) {
    try (caller) {
      BufferedReader in = new BufferedReader(new InputStreamReader(caller.getInputStream(), UTF_8));
      for (String line = in.readLine(); line != null; line = in.readLine()) {
        caller.getOutputStream().write((ledger.call(line) + "\n").getBytes(UTF_8));
      }
    } catch (IOException killed) {
      // Its successor connects again.
    }
  }

  /**
   * Takes {@code PORT:SHARDS:PREFIX} or {@code PORT:locks:PREFIX} for each workload, and runs until
   * it is killed.
   */
  public static void main(String[] args) throws IOException, InterruptedException {
    StoreClient client =
        StoreClient.builder()
            .endpoints(System.getenv("STELE_ENDPOINTS"))
            // The nodes' own addresses would bypass a partition.
            .discovery(false)
            .build();
    List<Contender> contenders = new ArrayList<>();
    for (String argument : args) {
      String[] parts = argument.split(":", 3);
      UnaryOperator<String> ledger = connect(Integer.parseInt(parts[0]));
      KeySpace space = new KeySpace(parts[2]);
      if (parts[1].equals(LOCKS)) {
        startLockThreads(new LockWorkload(space), client, ledger);
      } else {
        contenders.add(new Contender(client, space, Integer.parseInt(parts[1]), ledger));
      }
    }
    while (true) {
      contenders.forEach(Contender::tick);
      TimeUnit.MILLISECONDS.sleep(TICK_MILLIS);
    }
  }

  private static void startLockThreads(
      LockWorkload locks, StoreClient client, UnaryOperator<String> ledger) {
    for (int i = 0; i < LOCK_THREADS; i++) {
      Background.start(
          "lock-contender",
          () -> {
            while (true) {
              locks.contend(client, ledger);
            }
          });
    }
  }

  private static UnaryOperator<String> connect(int port) throws IOException {
    Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
    BufferedReader in = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
    return request -> {
      synchronized (in) {
        try {
          socket.getOutputStream().write((request + "\n").getBytes(UTF_8));
          return in.readLine();
        } catch (IOException e) {
          throw new UncheckedIOException(e);
        }
      }
    };
  }
}
