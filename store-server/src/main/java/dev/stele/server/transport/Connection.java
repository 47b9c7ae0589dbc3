// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import dev.stele.server.core.auth.Share;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.MemoryBudget;
import dev.stele.server.port.Caller;
import dev.stele.server.port.Caller.Kind;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Ticker;
import dev.stele.server.request.Source;
import io.grpc.netty.shaded.io.netty.channel.Channel;
import io.grpc.netty.shaded.io.netty.channel.ChannelFuture;
import io.grpc.netty.shaded.io.netty.channel.MaxMessagesRecvByteBufAllocator;
import io.grpc.netty.shaded.io.netty.util.AttributeKey;
import java.net.SocketAddress;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** One connection to the listener. Thread-safe. */
public final class Connection {
  static final AttributeKey<Connection> OF_CHANNEL = AttributeKey.valueOf("stele-connection");

  private final ConnectionLimiter all;
  private final Account memory;
  private final Channel channel;
  private final ClientStats stats = new ClientStats(Ticker.SYSTEM.nanos());
  private volatile Source client;
  private volatile Predicate<String> certifiesNode = id -> false;
  private volatile long expiresAtMillis = Long.MAX_VALUE;
  private volatile boolean plaintext;
  private volatile boolean lacksTls;
  private volatile boolean exemptFromTls;
  private volatile boolean onProbation;
  private volatile boolean ofNode;

  /**
   * The caller that this connection is counted against. Null before the first call, and after the
   * last.
   */
  private volatile @Nullable String caller;

  /** Used only on the channel's event loop. */
  private boolean held;

  private volatile FairScheduler.@Nullable Share share;

  private final AtomicBoolean closing = new AtomicBoolean();

  public Connection(Origin origin, Channel channel, ConnectionLimiter all) {
    this.all = all;
    this.client = new Source(Optional.empty(), false, origin, Caller.ANONYMOUS);
    this.channel = channel;
    memory = all.budget.open(origin.name());
  }

  /** The memory of the connection itself. */
  public Account memory() {
    return memory;
  }

  /** Opens the account of one call. It is charged to this connection until the caller is known. */
  public Account openAccount() {
    return all.budget.open(client.origin().name());
  }

  public MemoryBudget budget() {
    return all.budget;
  }

  /** From now on, only a peer may use this connection. */
  void beginProbation() {
    onProbation = true;
  }

  /** The source of its calls, unless a node proves its identity. */
  public Source client() {
    return client;
  }

  public ClientStats stats() {
    return stats;
  }

  /** Whether it is from another node of the cluster. */
  public boolean isOfNode() {
    return ofNode;
  }

  /**
   * Records that the caller has presented its certificate, which is valid for the node ids that
   * {@code mayBe} accepts.
   */
  public void identified(Caller caller, Predicate<String> mayBe, Instant expires) {
    client = new Source(Optional.empty(), false, client.origin(), caller);
    certifiesNode = mayBe;
    // A node's streams end with its connection.
    expiresAtMillis = caller.kind() == Kind.NODE ? Long.MAX_VALUE : expires.toEpochMilli();
  }

  /**
   * When the client's certificate expires, in Unix milliseconds; {@link Long#MAX_VALUE} for never.
   */
  public long expiresAtMillis() {
    return expiresAtMillis;
  }

  /** The client's address, if it is known. */
  public @Nullable SocketAddress remoteAddress() {
    return address();
  }

  public @Nullable SocketAddress address() {
    return channel.remoteAddress();
  }

  /**
   * Sends GOAWAY, and cuts the connection if its calls last beyond {@link
   * ConnectionLimiter#CLOSE_GRACE}.
   */
  public void close() {
    if (!closing.compareAndSet(false, true)) {
      return;
    }
    ChannelFuture unused = channel.close();
    ScheduledFuture<?> cut = schedule(() -> cut(channel), ConnectionLimiter.CLOSE_GRACE.toMillis());
    if (cut != null) {
      unused = channel.closeFuture().addListener(closed -> cut.cancel(false));
    }
  }

  /** Closes the connection at once, because there is no memory even to reject its request. */
  public void shed() {
    all.refused.increment();
    cut(channel);
  }

  /** Bypasses the HTTP/2 handler, which would wait for all streams. */
  private static void cut(Channel own) {
    own.unsafe().close(own.voidPromise());
  }

  /**
   * Whether the caller's certificate allows it to be the node {@code id}. Without a certificate it
   * may be, unless TLS is required.
   */
  public boolean mayBe(String id) {
    boolean mustMatch = all.tls.required() || client.caller().kind() != Kind.ANONYMOUS;
    return !mustMatch || isCertified(id);
  }

  /** Whether the caller has presented a certificate for the node or relay {@code id}. */
  public boolean isCertified(String id) {
    return PeerIdentity.isRelay(id) ? all.tls.isRelay(client.caller(), id) : certifiesNode.test(id);
  }

  /** Marks a connection to an address of {@code etcd.plaintext}, before its first byte. */
  void exemptFromTls() {
    exemptFromTls = true;
  }

  /** Whether the operator has opened its address to plaintext and to anonymous callers. */
  public boolean isExemptFromTls() {
    return exemptFromTls;
  }

  /** Whether passwords and tokens may be sent on it. */
  public boolean acceptsSecrets() {
    return isEncrypted() || exemptFromTls;
  }

  /** The caller uses no TLS. */
  void plaintext(boolean needsTls) {
    lacksTls = needsTls && !exemptFromTls;
    plaintext = true;
    all.plaintext.incrementAndGet();
  }

  /** Whether this connection is counted against the caller {@code name}. */
  public boolean isOf(String name) {
    return name.equals(caller);
  }

  /**
   * Counts this connection against the caller {@code name}, until it closes or another caller uses
   * it.
   *
   * @param objection receives the number of the caller's other connections. If it returns a reason,
   *     nothing changes
   */
  public Optional<String> claim(String name, IntFunction<Optional<String>> objection) {
    synchronized (all.byCaller) {
      Optional<String> why = objection.apply(all.byCaller.getOrDefault(name, 0));
      if (why.isEmpty()) {
        countFor(name);
      }
      return why;
    }
  }

  /** Why a caller that has {@code others} connections may not keep this one. Empty if it may. */
  public Optional<String> beyond(Share share, int others) {
    return share.admits(all.maxConnections, all.open() - 1L, others)
        ? Optional.empty()
        : Optional.of(share.refusal(all.maxConnections, "connections"));
  }

  private void countFor(@Nullable String next) {
    synchronized (all.byCaller) {
      if (caller != null) {
        all.byCaller.computeIfPresent(caller, (name, has) -> has == 1 ? null : has - 1);
      }
      boolean isOpen = channel.isOpen();
      caller = isOpen ? next : null;
      if (caller != null) {
        all.byCaller.merge(caller, 1, Integer::sum);
      }
    }
  }

  void closed() {
    memory.close();
    countFor(null);
    if (plaintext) {
      all.plaintext.decrementAndGet();
    }
  }

  public boolean isEncrypted() {
    return !plaintext;
  }

  /** Whether it must not be used, because it is not encrypted. */
  public boolean lacksTls() {
    return lacksTls;
  }

  public boolean onProbation() {
    return onProbation;
  }

  /** Records that a peer has authenticated on this connection. */
  public void proved() {
    if (!ofNode) {
      ofNode = true;
      memory.assign(client.origin().name(), Account.Priority.PEER);
      execute(this::exempt);
      if (channel.config().getRecvByteBufAllocator()
          instanceof MaxMessagesRecvByteBufAllocator reads) {
        reads.maxMessagesPerRead(TransportLimits.PEER_READS);
      }
    }
    if (onProbation) {
      onProbation = false;
    }
  }

  private void exempt() {
    if (share != null) {
      share.exempt();
    }
  }

  /**
   * Runs {@code task} on the event loop of the connection, or at once if that has stopped. The task
   * must not block.
   */
  public void execute(Runnable task) {
    if (channel.eventLoop().isShuttingDown()) {
      task.run();
      return;
    }
    try {
      executeInTurn(task);
    } catch (RejectedExecutionException e) {
      // The event loop has just stopped.
      task.run();
    }
  }

  /**
   * Runs {@code task} on the event loop, in this connection's turn and after its earlier tasks.
   *
   * @throws RejectedExecutionException if the loop has stopped
   */
  public void executeInTurn(Runnable task) {
    if (share == null) {
      channel.eventLoop().execute(task);
    } else {
      share.submit(task, channel.eventLoop());
    }
  }

  /** Whether it has work that waits for its turn. Call on the event loop. */
  public boolean isWaiting() {
    return share != null && share.isWaiting();
  }

  /** Runs on the event loop, once the channel is registered. */
  void registered() {
    share = FairIoHandler.schedule(channel);
  }

  /** Runs {@code task} on the event loop later. Null if that has stopped. */
  public @Nullable ScheduledFuture<?> schedule(Runnable task, long delayMillis) {
    return channel.eventLoop().isShuttingDown()
        ? null
        : channel.eventLoop().schedule(task, delayMillis, TimeUnit.MILLISECONDS);
  }

  /**
   * Applies backpressure: stops reading while the client does not read what is written, because
   * responses would pile up in memory. Runs on the event loop.
   */
  void readOrNot(Channel own) {
    own.config().setAutoRead(own.isWritable() && !held);
  }

  /** Stops or resumes reading, for a protocol without flow control. Runs on the event loop. */
  public void holdReads(boolean hold) {
    if (held != hold) {
      held = hold;
      readOrNot(channel);
    }
  }

  /** The connection of a channel that {@link ConnectionLimiter#acceptor} has accepted. */
  public static Connection of(Channel accepted) {
    return accepted.attr(OF_CHANNEL).get();
  }

  /** Closes the connection if no peer has authenticated on it. */
  void closeIfOnProbation() {
    if (onProbation) {
      ChannelFuture unused = channel.close();
    }
  }
}
