// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.common.DurableFiles;
import dev.stele.server.consensus.States;
import dev.stele.server.consensus.TestLinks;
import dev.stele.server.consensus.TestNode;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.CommandLog.Proposal.Decided;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.StateStore;
import dev.stele.server.testing.FreePorts;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.UnaryOperator;
import org.apache.ratis.conf.RaftProperties;

/**
 * Nodes in one process, on loopback. Their election timeouts are long enough for a busy machine,
 * because tests rely on the leader that they found.
 */
public final class TestCluster implements AutoCloseable {
  public final TestLinks links = new TestLinks();
  private final TreeMap<String, TestNode> nodes = new TreeMap<>();

  private TestCluster() {}

  /** What differs from a plain cluster. */
  public static final class Plan {
    private final Path directory;
    private int size = 3;
    private UnaryOperator<ConsensusSettings> settings = UnaryOperator.identity();
    private BiConsumer<String, RaftProperties> properties = (id, all) -> {};
    private BiFunction<String, StateStore, StateStore> wrapping = (id, store) -> store;
    private DurableFiles disk = DurableFiles.REAL;

    public Plan(Path directory) {
      this.directory = directory;
    }

    public Plan nodes(int count) {
      size = count;
      return this;
    }

    public Plan settings(UnaryOperator<ConsensusSettings> change) {
      settings = change;
      return this;
    }

    public Plan properties(BiConsumer<String, RaftProperties> change) {
      properties = change;
      return this;
    }

    public Plan wrapping(BiFunction<String, StateStore, StateStore> wrap) {
      wrapping = wrap;
      return this;
    }

    public Plan disk(DurableFiles change) {
      disk = change;
      return this;
    }

    public TestCluster start() throws IOException {
      TestCluster cluster = build();
      try {
        for (TestNode node : cluster.nodes.values()) {
          node.start();
        }
      } catch (IOException | RuntimeException e) {
        cluster.close();
        throw e;
      }
      return cluster;
    }

    public TestCluster build() throws IOException {
      TestCluster cluster = new TestCluster();
      List<NodeAddress> addresses = addresses(size);
      for (NodeAddress address : addresses) {
        String id = address.id();
        ConsensusSettings plain =
            ConsensusSettings.of("test", id, addresses, directory.resolve(id))
                .withLog(8 << 20, 0)
                .withElectionTimeouts(Duration.ofSeconds(1), Duration.ofSeconds(2));
        cluster.nodes.put(
            id,
            new TestNode(
                settings.apply(plain),
                cluster.links,
                all -> properties.accept(id, all),
                store -> wrapping.apply(id, store),
                disk));
      }
      return cluster;
    }
  }

  public TestNode node(String id) {
    return nodes.get(id);
  }

  public List<TestNode> up() {
    return nodes.values().stream().filter(TestNode::isUp).toList();
  }

  /** Waits for a leader that the links let lead. */
  public TestNode leader() {
    return await()
        .atMost(Duration.ofSeconds(30))
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(10))
        .until(() -> up().stream().filter(this::leadsOthers).findFirst(), Optional::isPresent)
        .orElseThrow();
  }

  private boolean leadsOthers(TestNode node) {
    return node.leads() && !links.isIsolated(node.id);
  }

  /**
   * Writes at the leader, again until the write is decided. Only for writes that may be done twice.
   */
  public Decided write(String key, String body) {
    Put put = TestNode.put(key, body);
    Proposal[] last = new Proposal[1];
    await()
        .atMost(Duration.ofSeconds(30))
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(10))
        .until(() -> {
          TestNode leader = leader();
          last[0] =
              TestNode.now(
                  leader
                      .consensus
                      .log()
                      .propose(put, TestNode.deadlineNanos(Duration.ofSeconds(10))));
          return last[0] instanceof Decided;
        });
    Decided decided = (Decided) last[0];
    assertThat(decided.result()).isNotInstanceOf(Refusal.class);
    return decided;
  }

  /** Waits until all nodes that are up have applied the same. */
  public void awaitEqualStates() {
    await()
        .atMost(Duration.ofSeconds(30))
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(10))
        .until(() ->
            up().stream().map(node -> node.store.applied()).distinct().count() == 1
                && up().stream().map(node -> States.of(node.store)).distinct().count() == 1);
  }

  @Override
  public void close() {
    // Ratis needs a second for each.
    Executor ownThread = task -> new Thread(task).start();
    CompletableFuture.allOf(
            up().stream()
                .map(node -> CompletableFuture.runAsync(node::stopAtOnce, ownThread))
                .toArray(CompletableFuture[]::new))
        .join();
  }

  public static List<NodeAddress> addresses(int count) throws IOException {
    List<Integer> ports = FreePorts.find(2 * count);
    List<NodeAddress> addresses = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      addresses.add(
          new NodeAddress("n" + (i + 1), local(ports.get(2 * i)), local(ports.get(2 * i + 1))));
    }
    return addresses;
  }

  private static String local(int port) {
    return "127.0.0.1:" + port;
  }
}
