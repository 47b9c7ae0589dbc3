// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.proto.peer.v1.PeerGrpc;
import dev.stele.proto.v1.KeepAliveRequest;
import dev.stele.proto.v1.KeepAliveResponse;
import dev.stele.proto.v1.LeasesGrpc;
import dev.stele.server.common.NodeTls;
import dev.stele.server.memory.Account;
import dev.stele.server.net.PeerChannels;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Ticker;
import dev.stele.server.port.TraceContext;
import dev.stele.server.port.Vote;
import dev.stele.server.request.Call;
import dev.stele.server.request.Forwarded;
import dev.stele.server.transport.EventLoops;
import dev.stele.server.transport.call.ForwardBatcher.Form;
import dev.stele.tls.CertificateProblem;
import dev.stele.tls.TlsContext;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.stub.MetadataUtils;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Calls the other nodes' API listeners under this node's identity. It forwards clients' calls to
 * the leader, and queries nodes for their status.
 *
 * <p>Quorum checks use their own connections, in {@code consensus}: every read of the cluster waits
 * for these few bytes, so they must not queue behind a large forwarded transaction.
 */
public final class PeerClient implements AutoCloseable {
  /** The trailer in which the leader returns the stage times of a forwarded call. */
  static final Metadata.Key<String> STAGES =
      Metadata.Key.of("stele-stages", Metadata.ASCII_STRING_MARSHALLER);

  static final Metadata.Key<String> TRACEPARENT =
      Metadata.Key.of("traceparent", Metadata.ASCII_STRING_MARSHALLER);

  /** A larger forwarded request uses the bulk connection. */
  static final int SMALL_BYTES = 4 << 10;

  /** The timeout of {@link #ask}. */
  private static final Duration ASK_TIMEOUT = Duration.ofSeconds(1);

  /** A peer that hangs delays the answers about all others for this long. */
  private static final Duration ASK_TIMEOUT_MAX = Duration.ofSeconds(4);

  /** gRPC says why a waiting call had no connection only as text, amid a stack trace. */
  private static final Pattern CONNECT_FAILURE =
      Pattern.compile("Last Pick Failure=.*?description=(.*?), cause=(?:\\S+: (.*))?");

  /** Detects nodes that disappeared without closing their connection. */
  private static final Duration KEEPALIVE = Duration.ofSeconds(10);

  private static final Duration KEEPALIVE_TIMEOUT = Duration.ofSeconds(3);

  /** A channel that is not connected, and was not asked to connect for this long, is closed. */
  private static final Duration UNUSED = Duration.ofMinutes(10);

  private static final long RECONNECT_NANOS = Duration.ofMillis(50).toNanos();

  private final EventLoops loops;
  private final PeerChannels channels;
  private final Ticker ticker;
  private final PeerIdentity identity;
  private final NodeTls tls;
  private final ForwardBatcher batcher;
  private final Map<Target, Connection> connections = new ConcurrentHashMap<>();

  /** Channels with an earlier certificate of this node, until their last calls have ended. */
  private final Set<ManagedChannel> retired = ConcurrentHashMap.newKeySet();

  public PeerClient(EventLoops loops, Ticker ticker, PeerIdentity identity, NodeTls tls) {
    this.tls = tls;
    this.loops = loops;
    channels = new PeerChannels(loops.group());
    this.ticker = ticker;
    this.identity = identity;
    batcher = new ForwardBatcher(this::send, loops::executeAfterTurn, ticker);
  }

  /** Each has its own connection, so that its calls do not delay those of the others. */
  private enum Lane {
    SMALL,
    /** A small write would wait for a frame of each large request. */
    BULK,
    /** Calls that wait at the leader could take all streams of a connection. */
    WAITING
  }

  private record Target(String id, String api, boolean encrypted, Lane lane) {}

  private record Connection(
      ManagedChannel channel,
      int generation,
      AtomicLong lastReconnectNanos,
      ForwardWindow window,
      ForwardStreams streams) {}

  /**
   * A connection to {@code node}. It is opened when it is first used, and again when this node has
   * a new certificate, because the old one may be denied next.
   */
  private Connection connection(NodeAddress node, Lane lane) {
    Optional<TlsContext> encryption = tls.to(node);
    Target target = new Target(node.id(), node.api(), encryption.isPresent(), lane);
    int generation = tls.generation();
    Connection known = connections.get(target);
    if (known == null) {
      closeIdle();
      known = connections.computeIfAbsent(target, to -> open(node, encryption, generation));
    }
    if (known.generation() >= generation) {
      return known;
    }
    if (connections.remove(target, known)) {
      retired.removeIf(ManagedChannel::isTerminated);
      retired.add(known.channel().shutdown());
    }
    return connection(node, lane);
  }

  /** Otherwise the channels to removed nodes and former addresses would accumulate. */
  private void closeIdle() {
    long now = ticker.nanos();
    connections.forEach((target, old) -> {
      if (now - old.lastReconnectNanos().get() > UNUSED.toNanos()
          && old.channel().getState(false) != ConnectivityState.READY
          && connections.remove(target, old)) {
        old.channel().shutdown();
      }
    });
  }

  private Connection open(NodeAddress node, Optional<TlsContext> encryption, int generation) {
    ManagedChannel channel =
        channels
            .to(node, encryption, tls.mode())
            .keepAliveTime(KEEPALIVE.toMillis(), TimeUnit.MILLISECONDS)
            .keepAliveTimeout(KEEPALIVE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
            .build();
    return new Connection(
        channel,
        generation,
        new AtomicLong(ticker.nanos()),
        new ForwardWindow(ticker, this::later),
        new ForwardStreams(channel, this::later));
  }

  private void later(Runnable task, Duration delay) {
    try {
      Future<?> unused = loops.timer().schedule(task, delay.toNanos(), TimeUnit.NANOSECONDS);
    } catch (RejectedExecutionException stopping) {
      // Closing the channels ends the calls in flight, and so those that wait.
    }
  }

  /**
   * Makes a channel that failed to connect retry immediately, skipping gRPC's backoff. It does so
   * at most every 50 ms, however many calls wait for the node. It also looks the name up again,
   * which finds a node that has moved without closing its connection.
   */
  private void reconnect(NodeAddress node) {
    reconnect(connection(node, Lane.SMALL));
  }

  private void reconnect(Connection connection) {
    long now = ticker.nanos();
    long last = connection.lastReconnectNanos().get();
    if (now - last >= RECONNECT_NANOS && connection.lastReconnectNanos().compareAndSet(last, now)) {
      connection.channel().resetConnectBackoff();
    }
  }

  /**
   * Forwards a client's call to {@code leader}. A header marks it as forwarded, so that the other
   * node does not forward it again. The future always completes, and never exceptionally.
   *
   * @param batched whether the method has {@link Trait#BATCHED}
   */
  public <R> CompletableFuture<Forwarded<R>> forward(
      Call call,
      MethodDescriptor<?, ?> method,
      byte[] request,
      NodeAddress leader,
      boolean batched) {
    CompletableFuture<Forwarded<R>> outcome =
        batched && ForwardBatcher.accepts(call, request)
            ? batcher.add(call, method, request, leader)
            : send(call, method, request, leader, Form.SINGLE);
    return identity.isRelay()
        ? outcome.thenApply(each -> RelayRules.withoutLeader(method, each))
        : outcome;
  }

  private <R> CompletableFuture<Forwarded<R>> send(
      Call call, MethodDescriptor<?, ?> method, byte[] request, NodeAddress leader, Form form) {
    Lane bySize = form != Form.SINGLE || request.length <= SMALL_BYTES ? Lane.SMALL : Lane.BULK;
    Connection connection = connection(leader, call.waitsAtLeader() ? Lane.WAITING : bySize);
    CompletableFuture<Forwarded<R>> outcome = new CompletableFuture<>();
    connection
        .window()
        .submit(
            call.source().origin().name(),
            ended -> {
              Consumer<Forwarded<R>> end =
                  result -> {
                    if (result instanceof Forwarded.NotSent) {
                      reconnect(connection);
                    }
                    ended.run();
                    outcome.complete(result);
                  };
              if (call.cancelled() || call.remainingNanos() <= 0) {
                end.accept(new Forwarded.NotSent<>("too many calls wait for the leader"));
                return;
              }
              var forwarded = new ForwardedCall<>(call, method, request, identity.memberId(), end);
              try {
                if (form == Form.STREAMED_BATCH) {
                  connection.streams().send(forwarded, () -> headers(call, leader, form));
                } else {
                  forwarded.start(connection.channel(), headers(call, leader, form));
                }
              } catch (RuntimeException e) {
                forwarded.onClose(Status.INTERNAL.withCause(e), new Metadata());
              }
            });
    return outcome;
  }

  private Metadata headers(Call call, NodeAddress leader, Form form) {
    Metadata headers = Credentials.of(identity, leader.id());
    headers.put(Credentials.FORWARDED, call.source().origin().name());
    headers.put(Credentials.CALLER, call.caller().text());
    if (!call.caller().publicKey().isEmpty()) {
      headers.put(Credentials.CALLER_KEY, call.caller().publicKey());
    }
    if (call.memory().priority() == Account.Priority.PROTECTED) {
      headers.put(Credentials.PROTECTED, "true");
    }
    if (form != Form.SINGLE) {
      // The headers below belong to one call.
      headers.put(Credentials.BATCH, "true");
      return headers;
    }
    UUID writeId = call.writeId();
    if (writeId != null) {
      headers.put(Credentials.WRITE_ID, writeId.toString());
    }
    call.voteToForward().ifPresent(vote -> headers.put(Credentials.VOTE, vote.text()));
    call.request().order().ifPresent(order -> headers.put(InboundCall.ORDER, order));
    TraceContext trace = call.trace();
    if (trace != null) {
      headers.put(TRACEPARENT, trace.traceparent());
    }
    return headers;
  }

  /**
   * Repeats a client's call at {@code node}. The future completes whatever the outcome, and after
   * {@code maxWait} at the latest.
   */
  public CompletableFuture<Void> repeat(Call call, NodeAddress node, Duration maxWait) {
    reconnect(node);
    return atMost(maxWait, call.request().forward(call, node));
  }

  /** Completes with {@code calls}, or after {@code maxWait}. They continue in that case. */
  public CompletableFuture<Void> atMost(Duration maxWait, CompletableFuture<?> calls) {
    CompletableFuture<Void> done = calls.thenAccept(outcome -> {});
    if (!done.isDone()) {
      later(() -> done.complete(null), maxWait);
    }
    return done;
  }

  /**
   * Starts a stream of lease renewals to {@code leader}, under this node's identity.
   *
   * @param vote counts for every request, so the caller must send none once its vote has changed
   */
  public ClientCall<KeepAliveRequest, KeepAliveResponse> keepAlive(
      NodeAddress leader, Optional<Vote> vote, ClientCall.Listener<KeepAliveResponse> listener) {
    reconnect(leader);
    ClientCall<KeepAliveRequest, KeepAliveResponse> call =
        connection(leader, Lane.SMALL)
            .channel()
            .newCall(LeasesGrpc.getKeepAliveMethod(), CallOptions.DEFAULT);
    Metadata headers = Credentials.of(identity, leader.id());
    vote.ifPresent(own -> headers.put(Credentials.VOTE, own.text()));
    call.start(listener, headers);
    return call;
  }

  /** A human-readable reason why a call to another node failed. */
  public static String describe(Status status) {
    return CertificateProblem.explain(status.getCause())
        .orElseGet(() -> status.getCode() + " " + status.getDescription());
  }

  /**
   * Queries {@code node} once, with a short timeout. The future never completes exceptionally.
   *
   * @param query calls the other node
   */
  public <R> CompletableFuture<PeerAnswer<R>> ask(
      NodeAddress node, BiConsumer<PeerGrpc.PeerStub, StreamObserver<R>> query) {
    return ask(node, ASK_TIMEOUT, query);
  }

  /**
   * Queries {@code node} for a caller with a deadline. A slow node gets half of the caller's time,
   * up to {@link #ASK_TIMEOUT_MAX}. One that accepts no connection gets only the short timeout.
   *
   * @param query may run twice
   */
  public <R> CompletableFuture<PeerAnswer<R>> askBefore(
      NodeAddress node,
      long deadlineNanos,
      BiConsumer<PeerGrpc.PeerStub, StreamObserver<R>> query) {
    long nanos = Math.min((deadlineNanos - ticker.nanos()) / 2, ASK_TIMEOUT_MAX.toNanos());
    return nanos > ASK_TIMEOUT.toNanos()
        ? ask(node, Duration.ofNanos(nanos), false, query)
        : ask(node, query);
  }

  /** Queries a node once, with a custom timeout. */
  public <R> CompletableFuture<PeerAnswer<R>> ask(
      NodeAddress node, Duration timeout, BiConsumer<PeerGrpc.PeerStub, StreamObserver<R>> query) {
    return ask(node, timeout, true, query);
  }

  private <R> CompletableFuture<PeerAnswer<R>> ask(
      NodeAddress node,
      Duration timeout,
      boolean waitsForConnection,
      BiConsumer<PeerGrpc.PeerStub, StreamObserver<R>> query) {
    CompletableFuture<PeerAnswer<R>> answer = new CompletableFuture<>();
    // Without this, a node that just restarted would seem dead while its channel backs off.
    reconnect(node);
    PeerGrpc.PeerStub stub =
        PeerGrpc.newStub(connection(node, Lane.SMALL).channel())
            .withInterceptors(
                MetadataUtils.newAttachHeadersInterceptor(Credentials.of(identity, node.id())))
            .withDeadlineAfter(timeout.toMillis(), TimeUnit.MILLISECONDS);
    query.accept(
        waitsForConnection ? stub.withWaitForReady() : stub,
        new StreamObserver<>() {
          @Override
          public void onNext(R response) {
            answer.complete(PeerAnswer.of(response));
          }

          @Override
          public void onError(Throwable thrown) {
            Status status = Status.fromThrowable(thrown);
            if (!waitsForConnection && status.getCode() == Status.Code.UNAVAILABLE) {
              CompletableFuture<Void> unused = ask(node, query).thenAccept(answer::complete);
            } else {
              answer.complete(PeerAnswer.none(why(status, timeout)));
            }
          }

          @Override
          public void onCompleted() {
            answer.complete(PeerAnswer.none("answered without a message"));
          }
        });
    return answer;
  }

  private static String why(Status status, Duration timeout) {
    return switch (status.getCode()) {
      case DEADLINE_EXCEEDED ->
          "did not answer within " + timeout.toMillis() + " ms" + connectFailure(status);
      case UNIMPLEMENTED -> "runs an older release, which does not support this query";
      default -> "did not answer: " + describe(status);
    };
  }

  private static String connectFailure(Status timedOut) {
    Matcher failure = CONNECT_FAILURE.matcher(String.valueOf(timedOut.getDescription()));
    return failure.find() ? " (" + failure.group(failure.group(2) == null ? 1 : 2) + ")" : "";
  }

  @Override
  public void close() {
    connections.values().forEach(connection -> connection.channel().shutdownNow());
    retired.forEach(ManagedChannel::shutdownNow);
    channels.close();
  }

  /**
   * What a node answered.
   *
   * @param whyNot why there is no response; empty if there is one
   */
  public record PeerAnswer<R>(Optional<R> response, String whyNot) {
    public static <R> PeerAnswer<R> of(R response) {
      return new PeerAnswer<>(Optional.of(response), "");
    }

    public static <R> PeerAnswer<R> none(String whyNot) {
      return new PeerAnswer<>(Optional.empty(), whyNot);
    }
  }
}
