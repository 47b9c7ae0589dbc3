// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.wire.etcd;

import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.Leadership;
import dev.stele.server.request.Failure;
import dev.stele.server.request.ServerContext;
import dev.stele.server.wire.call.StatusMapping;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import java.time.Duration;
import java.util.Optional;

/** Refuses etcd calls until the cluster can serve them, and honors the metadata hasleader. */
public final class EtcdGate implements ServerInterceptor {
  /** Whether the current call asked to be refused, or ended, while there is no leader. */
  public static final Context.Key<Boolean> NEEDS_LEADER =
      Context.keyWithDefault("etcd-needs-leader", false);

  private static final int LEVEL = 4;

  /** A node that has not heard from its leader for this long has none. */
  private static final Duration MAX_CONTACT_AGE = Duration.ofSeconds(3);

  private static final Metadata.Key<String> HAS_LEADER =
      Metadata.Key.of("hasleader", Metadata.ASCII_STRING_MARSHALLER);

  private final ServerContext context;

  EtcdGate(ServerContext context) {
    this.context = context;
  }

  static boolean hasLevel(StoreMeta meta) {
    return meta.featureLevel() >= LEVEL;
  }

  /** The leader, unless this node knows none or has lost contact with it. */
  public static Optional<String> leader(Leadership.Standing standing) {
    return standing
        .leader()
        .filter(id -> standing.contactAgeMillis() <= MAX_CONTACT_AGE.toMillis());
  }

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    boolean needsLeader = "true".equals(headers.get(HAS_LEADER));
    Optional<Failure> refusal =
        needsLeader && leader(context.leadership().standing()).isEmpty()
            ? Optional.of(EtcdError.NO_LEADER.failure())
            : obstacle(context.store().meta());
    if (refusal.isPresent()) {
      call.close(StatusMapping.status(refusal.get()), StatusMapping.trailers(refusal.get()));
      return new ServerCall.Listener<>() {};
    }
    return needsLeader
        ? Contexts.interceptCall(
            Context.current().withValue(NEEDS_LEADER, true), call, headers, next)
        : next.startCall(call, headers);
  }

  private static Optional<Failure> obstacle(StoreMeta meta) {
    if (meta.identity().isEmpty()) {
      return Optional.of(Failure.of(Reason.NO_QUORUM, "the cluster is still being formed"));
    }
    if (!hasLevel(meta)) {
      return Optional.of(
          Failure.of(
              Reason.UNSAFE_CHANGE,
              "etcd's protocol needs feature level "
                  + LEVEL
                  + ", but the cluster is at level "
                  + meta.featureLevel()
                  + ": upgrade all nodes, then run 'stele cluster level --raise'"));
    }
    return Optional.empty();
  }
}
