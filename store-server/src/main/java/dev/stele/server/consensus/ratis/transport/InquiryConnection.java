// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.consensus.ratis.transport.FrameCodec.FrameKind;
import dev.stele.server.consensus.ratis.transport.FrameCodec.Io;
import dev.stele.server.consensus.ratis.transport.Handshake.CallerHandshake;
import dev.stele.server.consensus.ratis.transport.Handshake.Purpose;
import dev.stele.server.consensus.ratis.transport.Inquiries.Answered;
import dev.stele.server.consensus.ratis.transport.Inquiries.Outcome;
import dev.stele.server.consensus.ratis.transport.Inquiries.Unanswered;
import dev.stele.server.consensus.ratis.transport.TransportThreads.HostPort;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandler;
import io.netty.channel.SimpleChannelInboundHandler;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The connection on which this node asks one peer at one address. It connects for a question, and
 * ends when it has long had none. Runs on the loop of {@link TransportThreads#asking}.
 */
final class InquiryConnection implements Handshake.Caller {
  /** Usually there are two: this node's own question, and a call back for the peer. */
  static final int MAX_IN_FLIGHT = 64;

  private static final Duration IDLE = Duration.ofSeconds(20);

  /** After a timeout, a connection stays open only if the peer has sent a frame this recently. */
  private static final Duration RECENT = Duration.ofSeconds(2);

  /** A slow first lookup must not cost a starting node its evidence. */
  private static final Duration LOOKUP = Duration.ofSeconds(2);

  private static final Logger LOG = LoggerFactory.getLogger(InquiryConnection.class);

  private final TransportSettings settings;
  private final Target target;
  private final TransportThreads threads;
  private final Runnable forget;
  private final Map<Long, InFlight> inFlight = new HashMap<>();
  private @Nullable CallerHandshake attempt;

  /** Null until the peer has authenticated. */
  private @Nullable Channel channel;

  private long nextCall;
  private long contactNanos;
  private boolean avoidsTls;

  record Target(String raftId, String address) {}

  private record InFlight(FrameCodec.Payload question, CompletableFuture<Outcome> outcome) {}

  /**
   * @param forget runs when the connection has ended permanently
   */
  InquiryConnection(
      TransportSettings settings, Target target, TransportThreads threads, Runnable forget) {
    this.settings = settings;
    this.target = target;
    this.threads = threads;
    this.forget = forget;
    endIfIdle();
  }

  private void endIfIdle() {
    long before = nextCall;
    Io.later(
        threads.asking(),
        IDLE.toNanos(),
        () -> {
          if (nextCall == before) {
            lost(attempt, null);
            forget.run();
          } else {
            endIfIdle();
          }
        });
  }

  void ask(byte[] question, Duration timeout, CompletableFuture<Outcome> outcome) {
    if (inFlight.size() >= MAX_IN_FLIGHT) {
      outcome.complete(Unanswered.UNREACHABLE);
      return;
    }
    long call = nextCall++;
    long askedNanos = settings.ticker().nanos();
    InFlight asked = new InFlight(new FrameCodec.Encoded(question), outcome);
    inFlight.put(call, asked);
    Io.later(threads.asking(), timeout.toNanos(), () -> timedOut(call, askedNanos));
    if (channel != null) {
      send(channel, call, asked);
    } else if (attempt == null) {
      connect();
    }
  }

  private static void send(Channel open, long call, InFlight asked) {
    Io.send(open, FrameCodec.of(open.alloc(), FrameKind.QUESTION, call, asked.question()));
  }

  private void timedOut(long call, long askedNanos) {
    InFlight asked = inFlight.remove(call);
    if (asked == null) {
      return;
    }
    boolean hasResponded = channel != null && contactNanos - askedNanos >= 0;
    asked.outcome().complete(hasResponded ? Unanswered.SILENT : Unanswered.UNREACHABLE);
    if (channel != null && settings.ticker().nanos() - contactNanos >= RECENT.toNanos()) {
      lost(attempt, null);
    }
  }

  private void connect() {
    CallerHandshake begun =
        new CallerHandshake(
            settings, target.raftId(), Purpose.INQUIRY, this, threads::block, avoidsTls);
    attempt = begun;
    try {
      threads.inquire(() -> resolve(begun));
    } catch (RejectedExecutionException e) {
      lost(begun, e);
    }
  }

  /** Blocks on a DNS lookup. */
  private void resolve(CallerHandshake begun) {
    try {
      InetSocketAddress address = HostPort.of(target.address()).resolve(LOOKUP);
      Io.later(threads.asking(), 0, () -> open(begun, address));
    } catch (IllegalArgumentException | IndexOutOfBoundsException malformed) {
      Io.later(threads.asking(), 0, () -> lost(begun, malformed));
    }
  }

  private void open(CallerHandshake begun, InetSocketAddress address) {
    if (address.isUnresolved()) {
      lost(begun, new UnknownHostException("cannot resolve " + address.getHostString()));
    } else if (begun == attempt) {
      ChannelFuture _ =
          threads
              .client()
              .handler(begun)
              .connect(address)
              .addListener(done -> {
                if (!done.isSuccess()) {
                  lost(begun, done.cause());
                }
              });
    }
  }

  @Override
  public void welcomed(CallerHandshake by, Channel connected) {
    if (by != attempt) {
      Io.close(connected);
      return;
    }
    channel = connected;
    contactNanos = settings.ticker().nanos();
    Map.copyOf(inFlight).forEach((call, asked) -> send(connected, call, asked));
  }

  @Override
  public ChannelInboundHandler answers() {
    return new SimpleChannelInboundHandler<ByteBuf>() {
      @Override
      protected void channelRead0(ChannelHandlerContext context, ByteBuf frame) throws IOException {
        FrameKind kind = FrameKind.of(frame.readByte());
        if (kind != FrameKind.ANSWER && kind != FrameKind.FAILURE) {
          throw new IOException(kind + " from " + target.raftId() + " is not an answer");
        }
        contactNanos = settings.ticker().nanos();
        InFlight asked = inFlight.remove(frame.readLong());
        if (asked != null) {
          asked
              .outcome()
              .complete(
                  kind == FrameKind.ANSWER
                      ? new Answered(ByteBufUtil.getBytes(frame))
                      : Unanswered.SILENT);
        }
      }
    };
  }

  @Override
  public void lost(@Nullable CallerHandshake by, @Nullable Throwable why) {
    if (by == null || by != attempt) {
      return;
    }
    LOG.atDebug()
        .addKeyValue("peer", target.raftId())
        .setCause(why)
        .log("the connection for questions to {} has ended", target.raftId());
    Channel open = channel;
    attempt = null;
    channel = null;
    avoidsTls = by.failedInTls();
    if (open != null) {
      Io.close(open);
    }
    List<InFlight> failed = List.copyOf(inFlight.values());
    inFlight.clear();
    Outcome outcome = by.isUnsupported() ? Unanswered.UNSUPPORTED : Unanswered.UNREACHABLE;
    failed.forEach(asked -> asked.outcome().complete(outcome));
  }
}
