// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import dev.stele.proto.v1.AnswerBatch;
import dev.stele.proto.v1.CallBatch;
import dev.stele.proto.v1.PipelineGrpc;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The connections of a client that has just begun. Loading Netty takes a second of processor time,
 * and several seconds on a busy machine. So the first calls go by {@link SocketChannels}, and a
 * thread loads Netty meanwhile. A program that makes few calls never loads it.
 *
 * <p>A short-lived client loads it only when it makes {@link #MOST_CALLS} calls after all.
 */
public final class StartingChannels implements ChannelFactory, AutoCloseable {
  /** The name of the thread that loads Netty. */
  public static final String LOADER_THREAD = "stele-client-start";

  /** Whoever makes more calls than this is not about to end. */
  static final int FEW_CALLS = 4;

  /** Each call by a socket has a thread of its own, so further ones use Netty at any rate. */
  public static final int MOST_CALLS = 64;

  /** How long the thread waits for its first answer, which no caller waits for. */
  private static final Duration PATIENCE = Duration.ofSeconds(10);

  private static final int CLOSE_SECONDS = 2;

  private final SocketChannels first;
  private final NettyChannels lasting;
  private final boolean shortLived;
  private final AtomicInteger calls = new AtomicInteger();
  private volatile boolean lasts;
  private volatile @Nullable String endpoint;

  /** What the thread connected, until somebody takes it. */
  private @Nullable BoundChannel connected;

  private String connectedTo = "";
  private int connectedAs;

  private boolean closed;

  /**
   * Starts no thread yet.
   *
   * @param lasting what all calls use later
   * @param first makes what the early calls use; takes what runs before each of them
   * @param shortLived whether the client is expected to make few calls
   */
  public StartingChannels(
      NettyChannels lasting, Function<Runnable, SocketChannels> first, boolean shortLived) {
    this.first = first.apply(this::begin);
    this.lasting = lasting;
    this.shortLived = shortLived;
  }

  @Override
  public BoundChannel open(String to) {
    if (!isPipelined() && SocketChannels.isProxied(to)) {
      lasts = true;
    }
    if (!isPipelined()) {
      endpoint = to;
      return first.open(to);
    }
    BoundChannel there = take(to);
    return there == null ? lasting.open(to) : there;
  }

  @Override
  public int identity() {
    return lasting.identity();
  }

  @Override
  public void reloadCredentials() {
    lasting.reloadCredentials();
  }

  /** Whether calls use Netty by now. */
  @Override
  public boolean isPipelined() {
    return lasts;
  }

  private void begin() {
    int call = calls.incrementAndGet();
    if (call == FEW_CALLS + 1 && !shortLived) {
      Thread loader = new Thread(this::load, LOADER_THREAD);
      loader.setDaemon(true);
      loader.start();
    }
    if (call == MOST_CALLS) {
      lasts = true;
    }
  }

  /** Loads what calls need, by making one. */
  private void load() {
    try {
      String to = String.valueOf(endpoint);
      int identity = identity();
      BoundChannel made = lasting.open(to);
      keep(made, to, identity);
      exchangeNothing(made.channel());
    } finally {
      lasts = true;
    }
  }

  /** Cancels a call that does not exist, which nodes ignore. */
  private void exchangeNothing(ManagedChannel channel) {
    CountDownLatch ended = new CountDownLatch(1);
    ClientCall<CallBatch, AnswerBatch> call =
        channel.newCall(
            PipelineGrpc.getExchangeMethod(),
            CallOptions.DEFAULT.withDeadlineAfter(PATIENCE.toMillis(), TimeUnit.MILLISECONDS));
    call.start(
        new ClientCall.Listener<>() {
          @Override
          public void onClose(Status status, Metadata trailers) {
            ended.countDown();
          }
        },
        new Metadata());
    call.request(1);
    call.sendMessage(CallBatch.newBuilder().addCancelled(1).build());
    call.halfClose();
    try {
      ended.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private synchronized void keep(BoundChannel made, String to, int identity) {
    if (closed) {
      made.channel().shutdownNow();
    } else {
      connected = made;
      connectedTo = to;
      connectedAs = identity;
    }
  }

  private synchronized @Nullable BoundChannel take(String to) {
    BoundChannel there = to.equals(connectedTo) && connectedAs == identity() ? connected : null;
    if (there != null) {
      connected = null;
    }
    return there;
  }

  /** Call this before Netty's threads end. */
  @Override
  public void close() {
    BoundChannel there;
    synchronized (this) {
      closed = true;
      there = connected;
    }
    if (there == null) {
      return;
    }
    try {
      there.channel().shutdownNow().awaitTermination(CLOSE_SECONDS, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
