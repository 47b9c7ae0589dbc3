// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.demo;

import dev.stele.cli.demo.Ledger.Answer;
import dev.stele.cli.demo.Ledger.Entry;
import dev.stele.cli.dev.ChildProcess;
import java.io.BufferedReader;
import java.io.BufferedWriter;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * A process that runs a {@link DemoController}. It sends ledger requests on its standard output and
 * receives responses on its standard input, so that no port is needed.
 */
final class ControllerProcess {
  private final String name;
  private final Ledger ledger;
  private final Supervisor supervisor;
  private final Process process;
  private final BufferedWriter answers;
  private final AtomicReference<@Nullable Stop> next = new AtomicReference<>();
  private volatile @Nullable Stop paused;
  private volatile long token;
  private volatile @Nullable String storeResponse;

  /** Suspends the process when it sends a request. */
  private record Stop(
      AtomicBoolean taken, CompletableFuture<Entry> asked, CompletableFuture<Void> proceed) {}

  private ControllerProcess(String name, Ledger ledger, Supervisor supervisor, Process process) {
    this.name = name;
    this.ledger = ledger;
    this.supervisor = supervisor;
    this.process = process;
    this.answers = process.outputWriter(StandardCharsets.UTF_8);
  }

  /**
   * Starts the process, which exits when this one does.
   *
   * @param launcher the script that starts it
   * @param log receives its other output
   */
  static ControllerProcess start(
      String name, String endpoints, Ledger ledger, Supervisor supervisor, Path launcher, Path log)
      throws IOException {
    List<String> command = new ArrayList<>(ChildProcess.stele(launcher, null));
    command.addAll(List.of("demo", "--controller-of", supervisor.endpointsFor(name, endpoints)));
    ProcessBuilder builder =
        new ProcessBuilder(command).redirectError(Redirect.appendTo(log.toFile()));
    // Use the same jars as this process.
    builder.environment().put("STELE_NO_BUILD", "1");
    Process process = builder.start();
    supervisor.mind(process.pid());
    ControllerProcess started = new ControllerProcess(name, ledger, supervisor, process);
    Thread reader = new Thread(started::serve, "demo-" + name);
    reader.setDaemon(true);
    reader.start();
    return started;
  }

  /** Reads the process's requests and messages until it exits. */
  private void serve() {
    try (BufferedReader lines = process.inputReader(StandardCharsets.UTF_8)) {
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        String[] words = line.split(" ", -1);
        switch (words[0]) {
          case DemoController.LEADS -> token = Long.parseLong(words[1]);
          case DemoController.FOLLOWS -> token = 0;
          case DemoController.STORE_RESPONSE -> storeResponse = words[1];
          case DemoController.LOOK -> answer(ledger.look(Long.parseLong(words[1]), words[2]));
          case DemoController.WRITE -> answer(write(words));
          default ->
              throw new IllegalStateException("unexpected output from " + name + ": " + line);
        }
      }
    } catch (IOException ended) {
      // Callers that wait for this controller see that it makes no progress.
      token = 0;
    }
  }

  private Answer write(String[] words) throws IOException {
    Entry entry =
        new Entry(
            words[2],
            Long.parseLong(words[1]),
            words[3],
            Long.parseLong(words[4]),
            Long.parseLong(words[5]));
    Stop stop = next.getAndSet(null);
    if (stop != null && !stop.taken().getAndSet(true)) {
      supervisor.stop(name, process.pid());
      stop.asked().complete(entry);
      stop.proceed().join();
    }
    return ledger.write(entry);
  }

  private void answer(Answer answer) throws IOException {
    answers.write(answer + "\n");
    answers.flush();
  }

  String name() {
    return name;
  }

  /**
   * The fencing token of its term; 0 while it is not the leader, or does not know yet that it is.
   */
  long token() {
    return token;
  }

  /**
   * The store's response to a write that was made without checking that this process is the leader.
   */
  Optional<String> storeResponse() {
    return Optional.ofNullable(storeResponse);
  }

  /**
   * Suspends the process after it has sent a ledger request, and before that request arrives.
   *
   * @param taken shared by several processes, of which only the first to send one is suspended
   * @return the request in flight, once the process is suspended
   */
  CompletableFuture<Entry> pause(AtomicBoolean taken) {
    Stop stop = new Stop(taken, new CompletableFuture<>(), new CompletableFuture<>());
    paused = stop;
    next.set(stop);
    return stop.asked();
  }

  /** Resumes the process, and delivers the request that it sent. */
  void wake() throws IOException {
    supervisor.wake(name, process.pid());
    letArrive();
  }

  private void letArrive() {
    Stop stop = paused;
    if (stop != null) {
      stop.proceed().complete(null);
    }
  }

  /** Terminates the process, even if it is suspended. */
  void end() {
    process.destroyForcibly();
    process.onExit().join();
    letArrive();
  }
}
