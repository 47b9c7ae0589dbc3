// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.large;

import dev.stele.bench.system.Folders;
import dev.stele.bench.system.SteleProcesses;
import dev.stele.cli.dev.ChildProcess;
import dev.stele.cli.dev.DevNode;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** The steps of {@code stele bench large}. Used by one thread. */
final class LargeRun {
  private static final Duration STEP_TIMEOUT = Duration.ofHours(2);
  private static final int FILL_PERCENT = 98;

  /** More than the store counts for a key. */
  private static final int KEY_BYTES = 32;

  private static final int TXN_BYTES = 512 << 10;
  private static final int TXN_KEYS_MAX = 128;
  private static final int TXNS_IN_FLIGHT = 4;
  private static final int TXN_ATTEMPTS = 10;

  record Plan(long quotaBytes, int valueBytes, Duration compactEvery, int port, Path data) {
    long keys() {
      return quotaBytes / 100 * FILL_PERCENT / (valueBytes + KEY_BYTES);
    }
  }

  private interface Step {
    void run() throws IOException;
  }

  private final Plan plan;
  private final SteleProcesses processes;
  private final CallCounts calls;
  private final Consumer<String> progress;
  private final String secret = UUID.randomUUID().toString();
  private final Map<String, Duration> times = new LinkedHashMap<>();

  LargeRun(Plan plan, SteleProcesses processes, CallCounts calls, Consumer<String> progress) {
    this.plan = plan;
    this.processes = processes;
    this.calls = calls;
    this.progress = progress;
  }

  /** The duration of each step that has succeeded. */
  Map<String, Duration> times() {
    return times;
  }

  void run() throws IOException {
    DevNode first = configure("n0", 0, false);
    ChildProcess server = serve("first-node", first);
    String backup = plan.data().resolve("backup").toString();
    try (EtcdCalls etcd = new EtcdCalls(first.etcd());
        BackgroundLoad load = new BackgroundLoad(first.client(), etcd, calls)) {
      step("fill", () -> fill(etcd));
      load.startWrites();
      load.startCompactions(plan.compactEvery());
      step(
          "backup",
          () -> command("backup", "snapshot", "save", backup, "--endpoints", first.client()));
      step("restart", () -> restart(server, first));
      step("restore", () -> restore(backup));
      step("join", () -> join(first));
    }
  }

  private void step(String name, Step step) throws IOException {
    calls.step(name);
    long began = System.nanoTime();
    step.run();
    Duration took = Duration.ofNanos(System.nanoTime() - began);
    times.put(name, took);
    progress.accept(name + " took " + took.toSeconds() + " s");
  }

  private void fill(EtcdCalls etcd) throws IOException {
    int batch = Math.min(TXN_KEYS_MAX, TXN_BYTES / plan.valueBytes());
    Deque<CompletableFuture<Boolean>> inFlight = new ArrayDeque<>();
    for (long key = 0; key < plan.keys(); key += batch) {
      if (Thread.currentThread().isInterrupted()) {
        throw new IOException("interrupted during the fill");
      }
      long end = Math.min(plan.keys(), key + batch);
      inFlight.add(put(etcd, key, end, TXN_ATTEMPTS));
      while (inFlight.size() > (end == plan.keys() ? 0 : TXNS_IN_FLIGHT - 1)) {
        if (!inFlight.remove().join()) {
          throw new IOException("a transaction failed " + TXN_ATTEMPTS + " times");
        }
      }
      if (end * 10 / plan.keys() > key * 10 / plan.keys()) {
        progress.accept("filled " + end * 100 / plan.keys() + "%");
      }
    }
  }

  /** A failure fails the benchmark, but the retry lets it measure the other steps. */
  private CompletableFuture<Boolean> put(EtcdCalls etcd, long first, long end, int attempts) {
    return calls
        .count("transaction", () -> etcd.put(first, end, plan.valueBytes()))
        .thenCompose(isDone ->
            isDone || attempts == 1
                ? CompletableFuture.completedFuture(isDone)
                : CompletableFuture.runAsync(
                        () -> {}, CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS))
                    .thenCompose(waited -> put(etcd, first, end, attempts - 1)));
  }

  private void restart(ChildProcess server, DevNode node) throws IOException {
    calls.restarting(true);
    stop(server);
    serve("restarted-node", node);
    calls.restarting(false);
    requireAllKeys(node);
  }

  private void restore(String backup) throws IOException {
    DevNode node = configure("restored", 1, false);
    command("restore", "snapshot", "restore", backup, "--config", node.config().toString());
    Files.delete(Path.of(backup));
    ChildProcess server = serve("restored-node", node);
    requireAllKeys(node);
    stop(server);
    Folders.delete(node.directory());
  }

  private void join(DevNode first) throws IOException {
    DevNode node = configure("n1", 2, true);
    ChildProcess server =
        processes.start("joined-node", "server", "--config", node.config().toString());
    server.await("waiting to be added", STEP_TIMEOUT, () -> isListening(node));
    command(
        "cluster-add",
        "cluster",
        "add",
        node.id(),
        "--api=" + node.client(),
        "--raft=" + raft(node),
        "--wait=" + STEP_TIMEOUT.toMinutes() + "m",
        "--endpoints=" + first.client());
    server.await("ready", STEP_TIMEOUT, () -> ChildProcess.isReady(node.http()));
    requireAllKeys(node);
  }

  /** The HTTP listener is the last to start. */
  private static boolean isListening(DevNode node) {
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), node.port() + 2)) {
      return socket.isConnected();
    } catch (IOException refused) {
      return false;
    }
  }

  private void requireAllKeys(DevNode node) throws IOException {
    try (EtcdCalls etcd = new EtcdCalls(node.etcd())) {
      long keys = etcd.count();
      if (keys != plan.keys()) {
        throw new IOException(node.id() + " has " + keys + " keys instead of " + plan.keys());
      }
    }
  }

  private DevNode configure(String id, int index, boolean joins) throws IOException {
    DevNode node = new DevNode(id, plan.port() + 10 * index, plan.data().resolve(id));
    Files.createDirectories(node.directory());
    Files.writeString(
        node.config(),
        String.format(
            Locale.ROOT,
            """
            cluster: {name: large, secret: %s, join: %b, nodes: [{id: %s, api: '%s', raft: '%s'}]}
            node: {id: %3$s, data-dir: '%s'}
            api: {listen: '%4$s'}
            raft: {listen: '%5$s'}
            http: {listen: '%s'}
            etcd: {listen: '%s', quota: %dB}
            compaction: {follow-etcd: true}
            """,
            secret,
            joins,
            id,
            node.client(),
            raft(node),
            node.data().toAbsolutePath().toString().replace("'", "''"),
            node.http(),
            node.etcd(),
            plan.quotaBytes()));
    return node;
  }

  private static String raft(DevNode node) {
    return "127.0.0.1:" + (node.port() + 1);
  }

  private ChildProcess serve(String name, DevNode node) throws IOException {
    ChildProcess server = processes.start(name, "server", "--config", node.config().toString());
    server.await("ready", STEP_TIMEOUT, () -> ChildProcess.isReady(node.http()));
    return server;
  }

  private static void stop(ChildProcess server) throws IOException {
    // Process.destroy would also close the pipe whose end kills the node.
    server.process().toHandle().destroy();
    awaitExit(server);
  }

  private void command(String name, String... arguments) throws IOException {
    ChildProcess command = processes.start(name, arguments);
    int code = awaitExit(command);
    if (code != 0) {
      throw new IOException(name + " exited with code " + code + "; see " + command.log());
    }
  }

  private static int awaitExit(ChildProcess child) throws IOException {
    try {
      if (!child.process().waitFor(STEP_TIMEOUT.toSeconds(), TimeUnit.SECONDS)) {
        throw new IOException(child.name() + " did not exit; see " + child.log());
      }
      return child.process().exitValue();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted while " + child.name() + " ran", e);
    }
  }
}
