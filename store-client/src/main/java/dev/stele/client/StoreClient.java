// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.controller.ControllerBuilder;
import dev.stele.client.controller.ElectorBuilder;
import dev.stele.client.controller.Outbox;
import dev.stele.client.controller.WorkersBuilder;
import dev.stele.client.informer.InformerBuilder;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.client.replica.ReplicaBuilder;
import dev.stele.client.rollout.LiveConfigBuilder;
import dev.stele.client.rollout.Rollouts;
import java.util.concurrent.CompletableFuture;

/**
 * A client of one Stele cluster. Make one, share it among threads, and keep it for the life of your
 * program: it holds a connection to each node that it uses, sends writes and linearizable reads to
 * the leader, and finds the next leader by itself.
 *
 * <pre>{@code
 * try (StoreClient client = StoreClient.connect("10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400")) {
 *   client.facts().put(Keys.desired("prod/web"), DesiredState.replicas(3)).join();
 * }
 * }</pre>
 *
 * <p>The client remembers the cluster's id and epoch from the first answer and sends them with each
 * request. So it never mistakes an answer of another cluster, or of a time before a restore, for
 * one of this.
 */
public interface StoreClient extends AutoCloseable {
  /**
   * Makes a client with default settings. It connects at its first request.
   *
   * @param endpoints {@code host:port} of the nodes, separated by commas
   * @throws IllegalArgumentException if one of them is not an endpoint
   */
  static StoreClient connect(String endpoints) {
    return builder().endpoints(endpoints).build();
  }

  /** Makes a client with other settings. */
  static StoreClientBuilder builder() {
    return new StoreClientBuilder();
  }

  /** Reads and writes facts. */
  Facts facts();

  /**
   * Prepares a watch, which tells a listener of each change, in order. All watches of a client
   * share one connection, which no request uses.
   */
  WatchBuilder watch(Selector selector);

  /**
   * Prepares a replica: facts in the memory of this process, which can start from a file and stay
   * readable while the store is away. Each replica has its own connection and recovers from a
   * restore of the store by itself.
   */
  ReplicaBuilder replica(Selector selector);

  /**
   * Facts in this process's memory that follow the store closely and tell what has changed. Each
   * informer has a connection of its own.
   */
  default InformerBuilder informer() {
    throw new UnsupportedOperationException("this client has no informers");
  }

  /**
   * A document of the store as settings of this program, always the last version that it could use.
   *
   * @param parser makes the settings; what it throws at is refused
   */
  default <T> LiveConfigBuilder<T> config(
      FactKey<ConfigDocument> key, LiveConfigBuilder.Parser<? extends T> parser) {
    throw new UnsupportedOperationException("this client has no live configuration");
  }

  /**
   * Code of yours that is called for each key whose facts have changed, by one process at a time.
   *
   * @param name the lease {@code controllers/NAME} says which process that is
   */
  default ControllerBuilder.Named controller(String name) {
    throw new UnsupportedOperationException("this client has no controllers");
  }

  /**
   * Code of yours that one process at a time runs.
   *
   * @param lease says which one; its name without the kind, for instance {@code
   *     controllers/billing}
   */
  default ElectorBuilder elector(String lease) {
    throw new UnsupportedOperationException("this client has no electors");
  }

  /**
   * Works on the items of a pool of claims, beside any number of other processes.
   *
   * @param pool its name, without the kind
   */
  default WorkersBuilder workers(String pool) {
    throw new UnsupportedOperationException("this client has no workers");
  }

  /**
   * Writes that wait while the store is away. Each call makes an outbox of its own, which ends with
   * this client.
   */
  default Outbox outbox() {
    throw new UnsupportedOperationException("this client has no outbox");
  }

  /** Deliveries of a new body to one ring of watchers after the other. */
  default Rollouts rollouts() {
    throw new UnsupportedOperationException("this client has no rollouts");
  }

  /**
   * Leases: rights that one process holds at a time. Renewals have their own connection and timer,
   * so that other requests cannot delay them.
   */
  Leases leases();

  /** Members: registration, reports and queries. */
  Members members();

  /** The endpoints of services. */
  Services services();

  /** Claims: items of a pool that processes own one at a time. */
  Claims claims();

  /** Requests of operators: status, nodes, compaction, upgrades. */
  Cluster cluster();

  /**
   * Checks whether this client reaches a node that knows a leader, for example for a health check.
   * It needs no permission. The future never fails: the status names the problem.
   */
  default CompletableFuture<ConnectionStatus> connectionStatus() {
    throw new UnsupportedOperationException("this client has no connection status");
  }

  /**
   * The highest revision that any answer has shown; 0 before the first answer. It never goes back.
   */
  long lastRevision();

  /**
   * Forgets cluster id, epoch and last revision, so that the next answer sets them anew. Call this
   * after a {@link dev.stele.client.error.WrongEpochException}, when you have dropped everything
   * that you built on earlier answers. Leases that this client still holds belong to the old epoch:
   * they are lost as {@link LeaseLoss#FENCED}.
   */
  void forgetEpoch();

  /**
   * Closes the client: ends requests, watches and connections. The outcome of writes that were sent
   * is unknown. Leases are lost here but not released: the store ends them after their TTL. Later
   * requests fail with {@link dev.stele.client.error.UnavailableException}. This waits up to five
   * seconds for the transport threads, and does not wait for callbacks.
   */
  @Override
  void close();
}
