// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import java.io.File;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.slf4j.LoggerFactory;

/**
 * The same overload on three embedded nodes with the default share of the heap, each beside an
 * application that holds 70 % of it. An {@code OutOfMemoryError} in any thread, or a node that
 * stops, ends its process. {@code saturation.application-heap} is the heap in MiB.
 */
final class EmbeddedSaturationIT extends SaturationIT {
  private static final int HEAP_MIB = Integer.getInteger("saturation.application-heap", 1024);
  private static final String READY = "ready";

  @Override
  Nodes start(List<Integer> firstPorts) throws Exception {
    String members =
        firstPorts.stream()
            .map(port -> "n%1$s=127.0.0.1:%1$s/127.0.0.1:%2$s".formatted(port, port + 1))
            .collect(Collectors.joining(","));
    List<Process> processes = new ArrayList<>();
    Runnable stop = () -> processes.forEach(it -> it.destroyForcibly().onExit().join());
    try {
      for (int port : firstPorts) {
        processes.add(
            new ProcessBuilder(
                    Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                    "-Xmx" + HEAP_MIB + "m",
                    "-XX:+UseG1GC",
                    "-XX:+ExitOnOutOfMemoryError",
                    // Three JVMs that compile with C2 would starve a small machine.
                    "-XX:TieredStopAtLevel=1",
                    "-cp",
                    System.getProperty("java.class.path"),
                    Application.class.getName(),
                    directory.resolve("data-" + port).toString(),
                    String.valueOf(port),
                    members)
                .redirectError(
                    ProcessBuilder.Redirect.appendTo(new File("target/embedded-saturation.log")))
                .start());
      }
      for (Process process : processes) {
        assertThat(process.inputReader(UTF_8).readLine()).isEqualTo(READY);
      }
    } catch (Exception | AssertionError e) {
      stop.run();
      throw e;
    }
    return new Nodes(
        processes.stream().map(Process::pid).toList(), ((long) HEAP_MIB << 20) / 5, stop);
  }

  @Override
  boolean ownsHeap() {
    return false;
  }

  /** Keeps its rows, and allocates 10 MB a second. It exits with the test. */
  static final class Application {
    private static final int ROW_BYTES = 8 << 10;

    @SuppressWarnings("UnusedVariable") // Only their allocation matters.
    private static volatile byte[] request = {};

    @SuppressWarnings("UnusedVariable")
    private static volatile byte[][] rows = {};

    private Application() {}

    public static void main(String[] arguments) throws Exception {
      PrintStream test = System.out;
      System.setOut(System.err);
      ((Logger) LoggerFactory.getLogger("ROOT")).setLevel(Level.WARN);
      rows = new byte[(int) (Runtime.getRuntime().maxMemory() * 0.7 / ROW_BYTES)][ROW_BYTES];
      StoreServer node =
          StoreServer.start(
              config(Path.of(arguments[0]), Integer.parseInt(arguments[1]), arguments[2]));
      var unused = node.whenStopped().thenRun(() -> Runtime.getRuntime().halt(1));
      test.println(node.awaitReady(Duration.ofMinutes(2)) ? READY : node.whyNotReady());
      ProcessHandle parent = ProcessHandle.current().parent().orElseThrow();
      while (parent.isAlive()) {
        request = new byte[100_000];
        LockSupport.parkNanos(10_000_000);
      }
      Runtime.getRuntime().halt(0);
    }

    private static StoreConfig config(Path data, int port, String members) {
      return StoreConfig.builder()
          .dataDir(data)
          .ports(port)
          .set("node.id", "n" + port)
          .set("cluster.nodes", members)
          .set("cluster.secret", MeasuredNode.SECRET)
          .set("etcd.listen", "127.0.0.1:" + (port + Endpoint.Listener.ETCD.offset))
          .set("web.listen", "127.0.0.1:" + (port + Endpoint.Listener.WEB.offset))
          .set("compaction.keep-size", "1GiB")
          .set("raft.min-free-space", "128MiB")
          .set("storage.reserve", "256MiB")
          .build();
    }
  }
}
