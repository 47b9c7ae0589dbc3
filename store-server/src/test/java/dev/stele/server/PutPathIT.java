// SPDX-License-Identifier: Apache-2.0
package dev.stele.server;

import static net.bytebuddy.matcher.ElementMatchers.any;
import static net.bytebuddy.matcher.ElementMatchers.nameStartsWith;
import static net.bytebuddy.matcher.ElementMatchers.none;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import dev.stele.proto.v1.DesiredState;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.PutRequest;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.common.ChildJvm;
import dev.stele.server.port.Leadership;
import dev.stele.server.testing.FreePorts;
import io.grpc.ManagedChannel;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.instrument.Instrumentation;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.jar.Attributes;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import net.bytebuddy.agent.builder.AgentBuilder;
import net.bytebuddy.asm.Advice;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Counts the source files that a put passes, from the leader's socket to the answer, in a cluster
 * of three nodes. A reader must know them all to understand a put.
 *
 * <p>The nodes run in a JVM of their own, where each method of the server notes that it was called.
 * A file counts when one of its methods runs during every put, and less often in an idle period of
 * the same length, because heartbeats and timers always run. The threads of watches don't count: no
 * answer waits for them.
 *
 * <p>Counted apart are <b>values and meters</b>: the packages {@code core.model} and {@code
 * core.kind} (keys, facts, bytes, policies), files of which a put only makes records and reads
 * their components, and those that are named {@code Metrics}. Both lists are in {@code
 * target/put-path.txt}, with the methods.
 */
@Tag("long")
final class PutPathIT {
  /** A ratchet: the path has 123 files, and timing adds a few. Lower it when the path shrinks. */
  private static final long MAX_FILES = 126;

  private static final String OWN_CODE = "dev.stele.server.";
  private static final int PUTS = 50;
  private static final Duration QUIET = Duration.ofMillis(5);
  private static final Duration PATIENCE = Duration.ofSeconds(90);

  @Test
  void putPassesFewFiles(@TempDir Path directory) throws Exception {
    Path report = Path.of("target", "put-path.txt").toAbsolutePath();
    Files.createDirectories(report.getParent());
    Files.deleteIfExists(report);
    Path output = directory.resolve("output");
    Process nodes =
        ChildJvm.of(
                List.of("-Xmx512m", "-javaagent:" + agent(directory)),
                Nodes.class,
                directory.toString(),
                report.toString())
            .redirectOutput(output.toFile())
            .start();
    try {
      boolean ended = nodes.waitFor(PATIENCE.toSeconds(), TimeUnit.SECONDS);
      assertThat(ended && nodes.exitValue() == 0)
          .as(() -> "the nodes " + (ended ? "failed" : "are not done") + ": " + read(output))
          .isTrue();
    } finally {
      nodes.destroyForcibly();
    }
    String path = Files.readString(report);
    System.out.println(path.lines().filter(line -> line.contains(" files")).toList());
    assertThat(path.lines().takeWhile(line -> !line.isEmpty()).skip(1).count())
        .as(path)
        .isBetween(10L, MAX_FILES);
  }

  private static String read(Path file) {
    try {
      return Files.readString(file);
    } catch (IOException e) {
      return e.toString();
    }
  }

  /** A Java agent is a jar that names a class. */
  private static Path agent(Path directory) throws IOException {
    Manifest manifest = new Manifest();
    manifest.getMainAttributes().put(Attributes.Name.MANIFEST_VERSION, "1.0");
    manifest.getMainAttributes().putValue("Premain-Class", Trace.class.getName());
    Path jar = directory.resolve("agent.jar");
    try (OutputStream out = Files.newOutputStream(jar)) {
      new JarOutputStream(out, manifest).close();
    }
    return jar;
  }

  /** Makes each method of the server note its class. */
  public static final class Trace {
    private static final Set<String> PASSED = ConcurrentHashMap.newKeySet();
    private static volatile long lastNanos;

    private Trace() {}

    public static void premain(String arguments, Instrumentation instrumentation) {
      new AgentBuilder.Default()
          // Only this way the bodies of lambdas are traced too.
          .with(AgentBuilder.TypeStrategy.Default.DECORATE)
          .with(AgentBuilder.InitializationStrategy.NoOp.INSTANCE)
          .ignore(none())
          .type(nameStartsWith(OWN_CODE).and(type -> !type.getName().contains("PutPathIT")))
          .transform(
              (builder, type, loader, module, domain) ->
                  builder.visit(Advice.to(Note.class).on(any())))
          .installOn(instrumentation);
    }

    public static void pass(String method) {
      if (Thread.currentThread().getName().startsWith("stele-watch")) {
        return;
      }
      PASSED.add(method);
      lastNanos = System.nanoTime();
    }

    static boolean isOlder(Duration age) {
      return System.nanoTime() - lastNanos > age.toNanos();
    }

    /** Adds 1 for each method that runs meanwhile. */
    static void count(Map<String, Integer> methods, Runnable step) {
      PASSED.clear();
      step.run();
      for (String method : PASSED) {
        methods.merge(method.substring(OWN_CODE.length()), 1, Integer::sum);
      }
    }

    static final class Note {
      private Note() {}

      @Advice.OnMethodEnter
      static void enter(@Advice.Origin("#t.#m") String method) {
        pass(method);
      }
    }
  }

  /** Three nodes, and a client that puts. */
  static final class Nodes {
    private Nodes() {}

    public static void main(String[] arguments) throws Exception {
      List<Integer> ports = FreePorts.find(9);
      String members =
          IntStream.range(0, 3)
              .mapToObj(i -> "n" + i + "=" + at(ports, 3 * i) + "/" + at(ports, 3 * i + 1))
              .collect(Collectors.joining(","));
      List<StoreServer> servers = new ArrayList<>();
      for (int i = 0; i < 3; i++) {
        Map<String, String> config = new HashMap<>();
        config.put("node.id", "n" + i);
        config.put("node.data-dir", Path.of(arguments[0], "n" + i).toString());
        config.put("cluster.nodes", members);
        config.put("cluster.secret", "a-secret-between-nodes");
        config.put("api.listen", at(ports, 3 * i));
        config.put("raft.listen", at(ports, 3 * i + 1));
        config.put("http.listen", at(ports, 3 * i + 2));
        config.put("raft.min-free-space", "0B");
        config.put("storage.reserve", "0B");
        // A busy machine must not change the leader meanwhile.
        config.put("raft.election-timeout-min", "3s");
        config.put("raft.election-timeout-max", "4s");
        servers.add(StoreServer.start(StoreConfig.of(config)));
      }
      for (StoreServer server : servers) {
        server.awaitReady(Duration.ofSeconds(60));
      }
      StoreServer leader =
          servers.stream()
              .filter(server -> server.leadership().role() == Leadership.Role.LEADER)
              .findFirst()
              .orElseThrow();
      ManagedChannel channel =
          NettyChannelBuilder.forTarget(leader.apiAddress().toString()).usePlaintext().build();
      FactsGrpc.FactsBlockingStub facts = FactsGrpc.newBlockingStub(channel);
      for (int i = 0; i < 100; i++) {
        put(facts);
      }
      System.out.println("The nodes are ready.");
      Map<String, Integer> busy = new TreeMap<>();
      Map<String, Integer> idle = new HashMap<>();
      for (int i = 0; i < PUTS; i++) {
        await().pollInterval(Duration.ofMillis(1)).until(() -> Trace.isOlder(QUIET));
        long began = System.nanoTime();
        Trace.count(busy, () -> put(facts));
        long tookNanos = System.nanoTime() - began;
        await().pollInterval(Duration.ofMillis(1)).until(() -> Trace.isOlder(QUIET));
        Trace.count(idle, () -> LockSupport.parkNanos(tookNanos));
        System.out.println((i + 1) + " of " + PUTS + " puts are done.");
      }
      busy.keySet()
          .removeIf(method -> busy.get(method) < PUTS || idle.getOrDefault(method, 0) > PUTS / 2);
      Files.writeString(Path.of(arguments[1]), report(busy.keySet()));
      System.exit(0);
    }

    private static String report(Set<String> methods) throws ClassNotFoundException {
      Map<String, Set<String>> files = new TreeMap<>();
      Set<String> toRead = new TreeSet<>();
      for (String method : methods) {
        String type = method.substring(0, method.lastIndexOf('.'));
        String name = method.substring(type.length() + 1);
        String file = type.replaceFirst("[$].*", "").replace('.', '/') + ".java";
        files.computeIfAbsent(file, key -> new TreeSet<>()).add(name);
        if (!file.startsWith("core/model/")
            && !file.startsWith("core/kind/")
            && !file.contains("Metrics")
            && !isOfRecord(Class.forName(OWN_CODE + type), name)) {
          toRead.add(file);
        }
      }
      return list("files that a put passes", files, toRead::contains)
          + "\n"
          + list("files of values and meters", files, file -> !toRead.contains(file));
    }

    /** Whether the method is one that records have without a line of code. */
    private static boolean isOfRecord(Class<?> type, String method) {
      return type.isRecord()
          && (Set.of("<init>", "equals", "hashCode").contains(method)
              || Stream.of(type.getRecordComponents())
                  .anyMatch(component -> component.getName().equals(method)));
    }

    private static String list(
        String title, Map<String, Set<String>> files, Predicate<String> which) {
      List<String> lines =
          files.keySet().stream()
              .filter(which)
              .map(file -> file + ": " + String.join(", ", files.get(file)) + "\n")
              .toList();
      return lines.size() + " " + title + "\n" + String.join("", lines);
    }

    private static String at(List<Integer> ports, int which) {
      return "127.0.0.1:" + ports.get(which);
    }

    private static void put(FactsGrpc.FactsBlockingStub facts) {
      DesiredState body = DesiredState.newBuilder().setReplicas(3).build();
      facts
          .withDeadlineAfter(60, TimeUnit.SECONDS)
          .put(
              PutRequest.newBuilder()
                  .setKey(ByteString.copyFromUtf8("desired/web"))
                  .setBody(body.toByteString())
                  .build());
    }
  }
}
