// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare.system;

import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.Server;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.netty.shaded.io.netty.channel.EventLoopGroup;
import io.grpc.netty.shaded.io.netty.channel.MultiThreadIoEventLoopGroup;
import io.grpc.netty.shaded.io.netty.channel.nio.NioIoHandler;
import io.grpc.netty.shaded.io.netty.channel.socket.nio.NioServerSocketChannel;
import io.grpc.stub.ServerCalls;
import io.grpc.stub.ServerCalls.UnaryMethod;
import io.grpc.stub.StreamObserver;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.RaftConfigKeys;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.netty.NettyConfigKeys;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.rpc.SupportedRpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.RaftServerConfigKeys.Log;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.util.TimeDuration;
import org.jspecify.annotations.Nullable;

/** The servers of the baselines, which do as little as possible. */
public final class BaselineServer {
  private BaselineServer() {}

  /** A node of a Raft group whose state machine does nothing. */
  public static final class RatisServer {
    private static final int NODES = 3;
    private static final int PORT_STEP = 10;
    private static final RaftGroupId GROUP = RaftGroupId.valueOf(new UUID(0, 1));

    private RatisServer() {}

    /**
     * Serves until it is killed.
     *
     * @param arguments folder for the log, number of the node, its port; Raft has the next port,
     *     and the other nodes' ports lie ten apart
     */
    public static void main(String[] arguments) throws IOException, InterruptedException {
      Path folder = Path.of(arguments[0]);
      int node = Integer.parseInt(arguments[1]);
      int port = Integer.parseInt(arguments[2]);
      RaftServer raft =
          RaftServer.newBuilder()
              .setServerId(id(node))
              .setGroup(RaftGroup.valueOf(GROUP, peers(port - PORT_STEP * node)))
              .setProperties(properties(folder, port + 1))
              .setStateMachine(new NothingMachine())
              .build();
      raft.start();
      RatisBatches batches = new RatisBatches(raft, GROUP);
      Wire.serve(port, batches::put, batches::leads).awaitTermination();
    }

    private static RaftPeerId id(int node) {
      return RaftPeerId.valueOf("n" + node);
    }

    private static List<RaftPeer> peers(int basePort) {
      String host = InetAddress.getLoopbackAddress().getHostAddress();
      List<RaftPeer> peers = new ArrayList<>();
      for (int node = 0; node < NODES; node++) {
        String address = host + ":" + (basePort + PORT_STEP * node + 1);
        peers.add(RaftPeer.newBuilder().setId(id(node)).setAddress(address).build());
      }
      return peers;
    }

    private static RaftProperties properties(Path folder, int port) {
      RaftProperties properties = new RaftProperties();
      RaftServerConfigKeys.setStorageDir(properties, List.of(folder.resolve("raft").toFile()));
      RaftConfigKeys.Rpc.setType(properties, SupportedRpcType.NETTY);
      NettyConfigKeys.Server.setHost(properties, InetAddress.getLoopbackAddress().getHostAddress());
      NettyConfigKeys.Server.setPort(properties, port);
      // Otherwise each advance of the commit index costs an entry, and a sync, of its own.
      Log.setLogMetadataEnabled(properties, false);
      Log.Appender.setWaitTimeMin(properties, TimeDuration.ZERO);
      return properties;
    }
  }

  /** Batches waiting values into log entries. Thread-safe and non-blocking. */
  static final class RatisBatches {
    /** The maximum number of entries in flight. */
    static final int UNDER_WAY = 2;

    /** The maximum number of values per entry. */
    static final int VALUES = 1_024;

    private static final byte[] NOTHING = {};

    private final RaftServer raft;
    private final RaftGroupId group;
    private final ClientId client = ClientId.randomId();
    private final AtomicLong calls = new AtomicLong();
    private final AtomicInteger underWay = new AtomicInteger();
    private final Queue<Put> waiting = new ConcurrentLinkedQueue<>();

    RatisBatches(RaftServer raft, RaftGroupId group) {
      this.raft = raft;
      this.group = group;
    }

    private static final class Put {
      final byte[] value;
      final StreamObserver<byte[]> answer;

      Put(byte[] value, StreamObserver<byte[]> answer) {
        this.value = value;
        this.answer = answer;
      }
    }

    void leads(byte[] nothing, StreamObserver<byte[]> answer) {
      try {
        answer.onNext(raft.getDivision(group).getInfo().isLeaderReady() ? Wire.YES : Wire.NO);
        answer.onCompleted();
      } catch (IOException e) {
        answer.onError(Status.UNAVAILABLE.withCause(e).asRuntimeException());
      }
    }

    void put(byte[] value, StreamObserver<byte[]> answer) {
      waiting.add(new Put(value, answer));
      send();
    }

    private void send() {
      while (!waiting.isEmpty()) {
        int now = underWay.get();
        if (now >= UNDER_WAY) {
          return;
        }
        if (underWay.compareAndSet(now, now + 1)) {
          sendOne();
        }
      }
    }

    private void sendOne() {
      List<Put> batch = new ArrayList<>();
      ByteString.Output values = ByteString.newOutput();
      for (Put put = waiting.poll(); put != null; put = waiting.poll()) {
        batch.add(put);
        values.write(put.value, 0, put.value.length);
        if (batch.size() == VALUES) {
          break;
        }
      }
      if (batch.isEmpty()) {
        underWay.decrementAndGet();
        return;
      }
      RaftClientRequest request =
          RaftClientRequest.newBuilder()
              .setClientId(client)
              .setServerId(raft.getId())
              .setGroupId(group)
              .setCallId(calls.incrementAndGet())
              .setMessage(Message.valueOf(values.toByteString()))
              .setType(RaftClientRequest.writeRequestType())
              .build();
      try {
        CompletableFuture<?> unused =
            raft.submitClientRequestAsync(request)
                .whenComplete((reply, failure) -> answered(batch, reply, failure));
      } catch (IOException e) {
        answered(batch, null, e);
      }
    }

    private void answered(
        List<Put> batch, @Nullable RaftClientReply reply, @Nullable Throwable failure) {
      underWay.decrementAndGet();
      // Send first, so that the next entry does not wait for these responses.
      send();
      boolean committed = reply != null && reply.isSuccess();
      for (Put put : batch) {
        if (committed) {
          put.answer.onNext(NOTHING);
          put.answer.onCompleted();
        } else {
          Throwable cause = failure != null || reply == null ? failure : reply.getException();
          put.answer.onError(Status.UNAVAILABLE.withCause(cause).asRuntimeException());
        }
      }
    }
  }

  /** A state machine that ignores all entries. */
  static final class NothingMachine extends BaseStateMachine {
    private static final CompletableFuture<Message> DONE =
        CompletableFuture.completedFuture(Message.EMPTY);

    @Override
    public CompletableFuture<Message> applyTransaction(TransactionContext transaction) {
      LogEntryProto entry = transaction.getLogEntry();
      updateLastAppliedTermIndex(TermIndex.valueOf(entry));
      return DONE;
    }
  }

  /** Answers each request with its own content. */
  public static final class EchoServer {
    private EchoServer() {}

    /** Serves at the port that is the last argument until it is killed. */
    public static void main(String[] arguments) throws IOException, InterruptedException {
      Wire.serve(
              Integer.parseInt(arguments[arguments.length - 1]),
              (value, answer) -> {
                answer.onNext(value);
                answer.onCompleted();
              },
              (nothing, answer) -> {
                answer.onNext(Wire.YES);
                answer.onCompleted();
              })
          .awaitTermination();
    }
  }

  /** The two methods of these servers; messages are plain bytes. */
  static final class Wire {
    private static final String SERVICE = "stele.bench.Limit";
    private static final Bytes BYTES = new Bytes();

    /** Answers once the server has accepted the value. */
    static final MethodDescriptor<byte[], byte[]> PUT = method("Put");

    /** Answers {@link #YES} if the server leads. */
    static final MethodDescriptor<byte[], byte[]> LEADS = method("Leads");

    static final byte[] YES = {1};
    static final byte[] NO = {0};

    private Wire() {}

    private static MethodDescriptor<byte[], byte[]> method(String name) {
      return MethodDescriptor.newBuilder(BYTES, BYTES)
          .setType(MethodType.UNARY)
          .setFullMethodName(MethodDescriptor.generateFullMethodName(SERVICE, name))
          .build();
    }

    /** Serves on a port of loopback, with a single event loop. */
    static Server serve(
        int port, UnaryMethod<byte[], byte[]> put, UnaryMethod<byte[], byte[]> leads)
        throws IOException {
      EventLoopGroup loop = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
      return NettyServerBuilder.forAddress(
              new InetSocketAddress(InetAddress.getLoopbackAddress(), port))
          .directExecutor()
          .bossEventLoopGroup(loop)
          .workerEventLoopGroup(loop)
          .channelType(NioServerSocketChannel.class)
          .addService(
              ServerServiceDefinition.builder(SERVICE)
                  .addMethod(PUT, ServerCalls.asyncUnaryCall(put))
                  .addMethod(LEADS, ServerCalls.asyncUnaryCall(leads))
                  .build())
          .build()
          .start();
    }

    private static final class Bytes implements MethodDescriptor.Marshaller<byte[]> {
      @Override
      public InputStream stream(byte[] value) {
        return new ByteArrayInputStream(value);
      }

      @Override
      public byte[] parse(InputStream stream) {
        try {
          return stream.readAllBytes();
        } catch (IOException e) {
          throw new UncheckedIOException(e);
        }
      }
    }
  }
}
