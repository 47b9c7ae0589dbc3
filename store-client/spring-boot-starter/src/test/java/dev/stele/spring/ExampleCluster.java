// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.testing.FreePorts;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Three processes of the embedding example's jar, with default JVM flags. */
final class ExampleCluster implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofMinutes(5);
  private static final int SIZE = 3;

  /** The node's three, and the application's. */
  private static final int PORTS = 4;

  private final Path project;
  private final int firstPort = FreePorts.findRow(SIZE * PORTS);
  private final Process[] processes = new Process[SIZE];
  private final HttpClient http = HttpClient.newHttpClient();
  private final List<Integer> acknowledged = new CopyOnWriteArrayList<>();
  private volatile boolean writing = true;

  ExampleCluster(Path project) {
    this.project = project;
  }

  /** Every write that any instance acknowledges meanwhile is reconciled in the end. */
  void survivesRestartsAndAKill() throws Exception {
    stopsWhileItWaitsForTheOthers();
    for (int i = 0; i < SIZE; i++) {
      start(i);
    }
    IntStream.range(0, SIZE).forEach(this::awaitReady);
    CompletableFuture<Void> writer =
        CompletableFuture.runAsync(this::write, task -> new Thread(task, "writer").start());
    for (int i = 0; i < SIZE; i++) {
      processes[i].destroy();
      restartOnceExited(i);
      assertThat(Files.readString(log(i))).contains("manner=orderly");
    }
    await().atMost(TIMEOUT).until(() -> leader() >= 0);
    int leader = Math.max(0, leader());
    processes[leader].destroyForcibly();
    restartOnceExited(leader);
    writing = false;
    writer.join();

    for (int machine : acknowledged) {
      await()
          .pollDelay(Duration.ZERO)
          .atMost(TIMEOUT)
          .ignoreExceptions()
          .until(
              () ->
                  get(leader, "machines/m" + machine + "/status")
                      .body()
                      .contains("\"image-" + machine + "\""));
    }
    assertThat(get(leader, "actuator/metrics").body())
        .contains("stele.apply", "stele.embedded.ready");
    assertThat(Files.readString(log(leader)))
        .doesNotContainPattern("INFO .*] o(rg)?[.]a(pache)?[.]r");
    System.out.println(acknowledged.size() + " acknowledged writes were reconciled");
  }

  private void stopsWhileItWaitsForTheOthers() throws Exception {
    String waiting = "waiting for the other instances: ";
    start(0);
    await().atMost(TIMEOUT).until(() -> Files.readString(log(0)).contains(waiting));
    processes[0].destroy();
    assertThat(processes[0].waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isTrue();
    assertThat(Files.readString(log(0))).doesNotContainPattern(waiting + ".*the client is closed");
    Files.delete(log(0));
  }

  private void restartOnceExited(int instance) throws Exception {
    assertThat(processes[instance].waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isTrue();
    int before = acknowledged.size();
    await("writes while an instance is down")
        .atMost(TIMEOUT)
        .until(() -> acknowledged.size() > before + 5);
    start(instance);
    awaitReady(instance);
  }

  private void start(int instance) throws IOException {
    String nodes =
        IntStream.range(0, SIZE)
            .mapToObj(i -> "n%s=127.0.0.1:%s/127.0.0.1:%s".formatted(i, port(i), port(i) + 1))
            .collect(Collectors.joining(","));
    processes[instance] =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-jar",
                "target/machines.jar",
                "--instance=" + instance,
                "--server.port=" + (port(instance) + PORTS - 1),
                "--stele.embedded.nodes=" + nodes,
                "--stele.embedded.settings.raft.min-free-space=0B",
                "--stele.embedded.settings.storage.reserve=0B")
            .directory(project.toFile())
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(log(instance).toFile()))
            .start();
  }

  private int port(int instance) {
    return firstPort + PORTS * instance;
  }

  private Path log(int instance) {
    return project.resolve("instance-" + instance + ".log");
  }

  private void awaitReady(int instance) {
    await()
        .atMost(TIMEOUT)
        .ignoreExceptionsInstanceOf(IOException.class)
        .until(
            () -> {
              if (!processes[instance].isAlive()) {
                throw new IllegalStateException(Files.readString(log(instance)));
              }
              return get(instance, "actuator/health/readiness").statusCode() == 200;
            });
  }

  /** -1 during an election. */
  private int leader() throws IOException, InterruptedException {
    for (int i = 0; i < SIZE; i++) {
      if (get(i, "actuator/health/steleNode").body().contains("\"LEADER\"")) {
        return i;
      }
    }
    return -1;
  }

  private void write() {
    for (int machine = 0; writing; machine++) {
      HttpRequest put =
          request(machine % SIZE, "machines/m" + machine)
              .header("Content-Type", "application/json")
              .PUT(BodyPublishers.ofString("{\"image\":\"image-" + machine + "\",\"cpus\":2}"))
              .build();
      if (http.sendAsync(put, BodyHandlers.discarding())
          .handle((response, down) -> down == null && response.statusCode() == 200)
          .join()) {
        acknowledged.add(machine);
      }
      // Paces the load.
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(50));
    }
  }

  private HttpResponse<String> get(int instance, String path)
      throws IOException, InterruptedException {
    return http.send(request(instance, path).build(), BodyHandlers.ofString());
  }

  private HttpRequest.Builder request(int instance, String path) {
    return HttpRequest.newBuilder(
            URI.create("http://127.0.0.1:" + (port(instance) + PORTS - 1) + "/" + path))
        .timeout(Duration.ofSeconds(30));
  }

  @Override
  public void close() {
    writing = false;
    Arrays.stream(processes)
        .filter(Objects::nonNull)
        .forEach(it -> it.destroyForcibly().onExit().join());
  }
}
