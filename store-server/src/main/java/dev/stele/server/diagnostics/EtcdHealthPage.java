// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.diagnostics;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.peer.ClusterAlarms;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.ReadIndex;
import dev.stele.server.request.ServerContext;
import dev.stele.server.transport.http.Reply;
import dev.stele.server.transport.http.RequestHead;
import dev.stele.server.transport.http.Route;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.JsonNodeFactory;

/** etcd's {@code /health}, which probes request on its client port or its metrics port. */
public final class EtcdHealthPage implements Route.Resource {
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  private final ServerContext context;
  private final ClusterAlarms alarms;

  /** Any caller may request it, so concurrent probes share one quorum check. */
  private @Nullable CompletableFuture<Reply> probe;

  public EtcdHealthPage(ServerContext context, ClusterAlarms alarms) {
    this.context = context;
    this.alarms = alarms;
  }

  /**
   * With {@code serializable=true}, as in kubeadm's liveness probe, neither a quorum nor free space
   * is needed: a restart would provide neither.
   */
  @Override
  public CompletableFuture<Reply> get(RequestHead head) {
    if (context.alarms().isRaised(Alarm.CORRUPT)) {
      return CompletableFuture.completedFuture(health("ALARM CORRUPT"));
    }
    if (head.query().getOrDefault("serializable", List.of()).contains("true")) {
      return CompletableFuture.completedFuture(health(""));
    }
    boolean needsSpace = !head.query().getOrDefault("exclude", List.of()).contains("NOSPACE");
    return alarms
        .lastKnown()
        .thenCombine(
            probe(),
            (raised, probed) -> {
              if (!raised.corrupt().isEmpty()) {
                return health("ALARM CORRUPT");
              }
              return needsSpace && !raised.noSpace().isEmpty() ? health("ALARM NOSPACE") : probed;
            });
  }

  private synchronized CompletableFuture<Reply> probe() {
    Optional<String> problem = context.leadership().health().problem();
    if (problem.isPresent()) {
      return CompletableFuture.completedFuture(health(problem.get()));
    }
    if (probe == null || probe.isDone()) {
      probe =
          context
              .readIndex()
              .linearizable(context.ticker().nanos() + TIMEOUT.toNanos())
              .thenApply(read ->
                  health(
                      read instanceof ReadIndex.Denied denied ? denied.message() : storeProblem()));
    }
    return probe;
  }

  private String storeProblem() {
    Optional<String> place = context.lifecycle().obstacle();
    if (place.isPresent()) {
      return place.get();
    }
    if (context.store().meta().identity().isEmpty()) {
      return "the cluster is still being formed";
    }
    return context.store().meta().hasEtcd() ? "" : "etcd's protocol needs feature level 4";
  }

  /**
   * @param problem empty if the node is healthy
   */
  private static Reply health(String problem) {
    String body =
        JsonNodeFactory.instance
            .objectNode()
            .put("health", Boolean.toString(problem.isEmpty()))
            .put("reason", problem)
            .toString();
    return Reply.json(problem.isEmpty() ? 200 : 503, Bytes.utf8(body));
  }
}
