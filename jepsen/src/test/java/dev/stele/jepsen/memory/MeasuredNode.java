// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/** A node in its own JVM, whose memory a test can measure and whose apply thread it can pause. */
final class MeasuredNode implements AutoCloseable {
  static final String SECRET = "the-secret-of-measured-nodes";
  static final int PORTS = 5;
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final String NETTY = "-Dio.netty.";

  /** As the launcher's, except that dead objects and pooled buffers never look live. */
  private static final List<String> FLAGS =
      List.of(
          "-Xms256m",
          "-Xmx256m",
          "-XX:+UseSerialGC",
          "-XX:NewRatio=3",
          "-XX:TieredStopAtLevel=1",
          "-XX:+ExitOnOutOfMemoryError",
          "-XX:+DisplayVMOutputToStderr",
          "-XX:MarkSweepDeadRatio=0",
          "-XX:SoftRefLRUPolicyMSPerMB=0",
          NETTY + "allocator.type=unpooled",
          NETTY + "leakDetection.level=disabled",
          // Netty then allocates through the JDK, which counts the bytes.
          NETTY + "maxDirectMemory=0");

  final int port;
  private final Path log;
  private final Process process;
  private final BufferedReader answers;

  /**
   * Starts one node of a cluster, and does not wait for it.
   *
   * @param ports the first of each node's {@link #PORTS} ports
   */
  MeasuredNode(Path directory, List<Integer> ports, int index) throws IOException {
    port = ports.get(index);
    Path home = Files.createTempDirectory(directory, "node");
    log = home.resolve("log");
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(FLAGS);
    command.addAll(List.of("-cp", System.getProperty("java.class.path")));
    command.add(NodeMain.class.getName());
    command.addAll(settings(home, ports, index));
    process = new ProcessBuilder(command).redirectError(log.toFile()).start();
    answers = process.inputReader(UTF_8);
  }

  private List<String> settings(Path home, List<Integer> ports, int index) {
    String host = "127.0.0.1:";
    return List.of(
        "cluster.name=measured",
        "cluster.secret=" + SECRET,
        IntStream.range(0, ports.size())
            .mapToObj(i -> "n" + i + "=" + host + ports.get(i) + "/" + host + (ports.get(i) + 1))
            .collect(Collectors.joining(",", "cluster.nodes=", "")),
        "node.id=n" + index,
        "node.data-dir=" + home.resolve("data"),
        "api.listen=" + host + port,
        "raft.listen=" + host + (port + 1),
        "http.listen=" + host + (port + Endpoint.Listener.METRICS.offset),
        "etcd.listen=" + host + (port + Endpoint.Listener.ETCD.offset),
        "web.listen=" + host + (port + Endpoint.Listener.WEB.offset),
        // Forced collections must not cause an election.
        "raft.election-timeout-min=" + (ports.size() > 1 ? "4s" : "300ms"),
        "raft.election-timeout-max=" + (ports.size() > 1 ? "6s" : "600ms"),
        // A scrub holds a fact while it pauses, which would be blamed on the load of that moment.
        "storage.scrub-interval=0s",
        "raft.min-free-space=128MiB",
        "storage.reserve=256MiB");
  }

  /** Every method and route of every listener. */
  List<Endpoint> endpoints() {
    List<Endpoint> all = new ArrayList<>(List.of(ask("endpoints", Endpoint[].class)));
    assertThat(all).extracting(Endpoint::listener).contains(Endpoint.Listener.values());
    all.sort(Comparator.comparing(Endpoint::toString));
    return all;
  }

  /** Sends one of the commands of {@link NodeMain} that return a boolean. */
  boolean ask(String command) {
    return ask(command, Boolean.class);
  }

  /**
   * @throws ExitedException if the node is no longer running
   */
  <T> T ask(String command, Class<T> answer) {
    try {
      process.outputWriter(UTF_8).append(command).append('\n').flush();
      String line = answers.readLine();
      if (line != null) {
        return JSON.readValue(line, answer);
      }
    } catch (IOException | JacksonException e) {
      throw new ExitedException(e + " " + endOfLog());
    }
    throw new ExitedException(endOfLog());
  }

  long clientBytes() {
    Map<String, Long> accounts = new HashMap<>();
    ask("accounts", JsonNode.class)
        .properties()
        .forEach(account -> accounts.put(account.getKey(), account.getValue().asLong()));
    return Usage.pool(accounts, "clients/");
  }

  /** The classes with the most live bytes. */
  String histogram() {
    String jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
    ProcessBuilder command = new ProcessBuilder(jcmd, "" + process.pid(), "GC.class_histogram");
    try (BufferedReader lines = command.start().inputReader(UTF_8)) {
      return lines.lines().limit(33).collect(Collectors.joining("\n"));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private String endOfLog() {
    try {
      String text = Files.readString(log).strip();
      int outOfMemory = text.lastIndexOf("OutOfMemoryError");
      return text.substring(outOfMemory >= 0 ? outOfMemory : Math.max(0, text.length() - 3_000));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
  }

  /** The node's process has ended. */
  static final class ExitedException extends RuntimeException {
    private static final long serialVersionUID = 1;

    ExitedException(String log) {
      super("the node exited: " + log);
    }
  }
}
