// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.consensus.ratis.transport.FrameCodec.FrameKind;
import dev.stele.server.consensus.ratis.transport.InboundConnections.InboundConnection;
import dev.stele.server.port.StoreFault;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelInboundHandler;
import io.netty.channel.EventLoop;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.function.Consumer;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedOutputStream;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.thirdparty.com.google.protobuf.Parser;
import org.jspecify.annotations.Nullable;

/** Replaces {@link OutboundConnection}. It carries encoded frames to the real request handler. */
final class SimConnection {
  private final SimNode from;
  private final SimNode to;
  private final SimCluster cluster;
  private final Map<Long, Pending<?>> pending = new LinkedHashMap<>();
  private OutboundConnection.@Nullable Watcher watcher;
  private @Nullable Inbound inbound;
  private long calls;

  private record Pending<M>(Parser<M> parser, OutboundConnection.Answer<M> answer) {
    void complete(byte[] response) throws IOException {
      answer.came(parser.parseFrom(response));
    }
  }

  SimConnection(SimNode from, SimNode to) {
    this.from = from;
    this.to = to;
    this.cluster = from.cluster;
    connect();
  }

  private void connect() {
    SimNode reached = cluster.route(from, to);
    if (!reached.up) {
      connectLater();
      return;
    }
    inbound = new Inbound(reached);
    if (watcher != null) {
      watcher.up();
    }
  }

  private void connectLater() {
    from.after(from.time.random.nextInt(1, 100), this::connect);
  }

  void drop(String why) {
    if (inbound == null) {
      return;
    }
    inbound = null;
    List<Pending<?>> lost = List.copyOf(pending.values());
    pending.clear();
    lost.forEach(call -> call.answer().failed(cluster.noResponse));
    if (watcher != null) {
      watcher.down();
    }
    connectLater();
  }

  void watch(OutboundConnection.Watcher added) {
    watcher = added;
  }

  boolean isUp() {
    return inbound != null;
  }

  boolean isWritable() {
    return isUp();
  }

  void flush() {}

  EventLoop loop() {
    return from.transport.asked();
  }

  boolean onLoop(Runnable step) {
    loop().execute(step);
    return true;
  }

  /** Makes a call whose failure the caller notices only by its own timeout. */
  <M> void ask(FrameKind kind, MessageLite request, Parser<M> parser, Consumer<M> then) {
    if (inbound != null && !inbound.isOpen()) {
      drop("reset");
    }
    if (inbound == null) {
      from.after(
          100,
          () -> {
            if (isUp()) {
              ask(kind, request, parser, then);
            }
          });
      return;
    }
    call(
        kind,
        new FrameCodec.Message(request),
        parser,
        new OutboundConnection.Answer<M>() {
          @Override
          public void came(M response) {
            then.accept(response);
          }

          @Override
          public void failed(IOException why) {}

          @Override
          public boolean isWanted() {
            return true;
          }
        });
  }

  <M> void call(
      FrameKind kind,
      FrameCodec.Payload request,
      Parser<M> parser,
      OutboundConnection.Answer<M> answer) {
    pending.put(++calls, new Pending<>(parser, answer));
    write(kind, request);
  }

  void tell(FrameKind kind, MessageLite message) {
    SimNode receiver = Objects.requireNonNull(inbound).node;
    cluster.invariants.announced(receiver, ((TermIndexProto) message).getIndex());
    write(kind, new FrameCodec.Message(message));
  }

  private void write(FrameKind kind, FrameCodec.Payload request) {
    Inbound receiver = Objects.requireNonNull(inbound);
    byte[] frame = encode(request, FrameCodec.HEADER_BYTES);
    ByteBuffer.wrap(frame).put((byte) kind.code()).putLong(calls);
    if (receiver.isOpen()) {
      cluster.transmit(from, receiver.node, () -> receiver.receive(frame));
    } else {
      from.after(
          1,
          () -> {
            if (inbound == receiver) {
              drop("reset");
            }
          });
    }
  }

  private static byte[] encode(FrameCodec.Payload payload, int offset) {
    byte[] bytes = new byte[offset + payload.size()];
    try {
      payload.writeTo(CodedOutputStream.newInstance(bytes, offset, bytes.length - offset));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return bytes;
  }

  /** Replaces {@code InboundConnection}, whose fields the request handler uses. */
  final class Inbound {
    final AppendParser appends = new AppendParser();
    final TermQueryParser termQueries = new TermQueryParser();
    final ByteString nodeBytes = from.getId().toByteString();
    OptionalLong partialSinceNanos = OptionalLong.empty();
    private final SimNode node;
    private final SimTransport caller = from.transport;
    private final SimTransport called;
    private final ChannelInboundHandler frames;

    Inbound(SimNode node) {
      this.node = node;
      called = node.transport;
      frames = called.handler.of((InboundConnection) (Object) this);
    }

    private boolean isOpen() {
      return node.up && node.transport == called && cluster.route(from, to) == node;
    }

    private void receive(byte[] frame) throws Exception {
      if (node != to) {
        node.time.reached.add(Situation.REQUEST_TO_OTHER_HISTORY);
      }
      frames.channelRead(null, Unpooled.wrappedBuffer(frame));
    }

    void arrive(Runnable step) {
      step.run();
    }

    void wantCommits(long nowNanos) {
      cluster.transmit(
          node,
          from,
          () -> {
            if (watcher != null && from.transport == caller) {
              watcher.commitsWanted(cluster.takesAnnouncements(node));
            }
          });
    }

    void answer(long call, MessageLite response) {
      answer(call, new FrameCodec.Message(response));
    }

    void answer(long call, FrameCodec.Payload response) {
      respond(call, encode(response, 0));
    }

    void fail(long call, Throwable why) {
      // The fault policy has judged a StoreFault.
      if (!(why instanceof IOException || why instanceof StoreFault)) {
        node.time.fail(why);
      }
      respond(call, null);
    }

    private void respond(long call, byte @Nullable [] response) {
      cluster.transmit(
          node,
          from,
          () -> {
            Pending<?> waiting = pending.remove(call);
            if (waiting == null || from.transport != caller) {
              return;
            }
            if (response == null) {
              waiting.answer().failed(cluster.noResponse);
            } else {
              waiting.complete(response);
            }
          });
    }
  }
}
