// SPDX-License-Identifier: Apache-2.0
package dev.stele.tests;

import io.grpc.CallOptions;
import io.grpc.HandlerRegistry;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerMethodDefinition;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Forwards gRPC calls, and can deliver the attempts of one method late. Each message of a stream is
 * an attempt, and is forwarded in a call of its own.
 */
final class DelayingProxy implements AutoCloseable {
  private static final MethodDescriptor.Marshaller<byte[]> BYTES =
      new MethodDescriptor.Marshaller<>() {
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
      };

  private final ManagedChannel node;
  private final Server server;
  private final List<Attempt> attempts = new CopyOnWriteArrayList<>();
  private volatile String delayed = "";

  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Attempt(MethodDescriptor<byte[], byte[]> method, Metadata headers, byte[] body) {}

  DelayingProxy(String target) throws IOException {
    node = NettyChannelBuilder.forTarget(target).usePlaintext().proxyDetector(any -> null).build();
    server =
        NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
            .fallbackHandlerRegistry(new Methods())
            .build()
            .start();
  }

  String endpoint() {
    return "127.0.0.1:" + server.getPort();
  }

  /** Runs {@code call}, whose first attempt fails without reaching the node. Keeps all attempts. */
  void delayFirstAttempt(String method, Runnable call) {
    attempts.clear();
    delayed = method;
    try {
      call.run();
    } finally {
      delayed = "";
    }
  }

  /** Delivers the attempts that were kept, and returns how each has ended. */
  List<Status.Code> deliver() {
    List<Status.Code> codes = new ArrayList<>();
    for (Attempt attempt : attempts) {
      try {
        send(attempt);
        codes.add(Status.Code.OK);
      } catch (StatusRuntimeException refused) {
        codes.add(refused.getStatus().getCode());
      }
    }
    return codes;
  }

  private List<byte[]> send(Attempt attempt) {
    Metadata headers = new Metadata();
    headers.merge(attempt.headers());
    List<byte[]> responses = new ArrayList<>();
    ClientCalls.blockingServerStreamingCall(
            MetadataUtils.newAttachHeadersInterceptor(headers)
                .interceptCall(
                    attempt.method(),
                    CallOptions.DEFAULT.withDeadlineAfter(30, TimeUnit.SECONDS),
                    node),
            attempt.body())
        .forEachRemaining(responses::add);
    return responses;
  }

  private void serve(ServerCall<byte[], byte[]> call, Attempt attempt) {
    if (attempt.method().getFullMethodName().equals(delayed)) {
      attempts.add(attempt);
      if (attempts.size() == 1) {
        call.close(Status.UNAVAILABLE.withDescription("reset"), new Metadata());
        return;
      }
    }
    try {
      send(attempt).forEach(call::sendMessage);
      if (!attempt.method().getFullMethodName().matches(".*/(Exchange|KeepAlive)")) {
        call.close(Status.OK, new Metadata());
      }
    } catch (StatusRuntimeException e) {
      call.close(e.getStatus(), Objects.requireNonNullElseGet(e.getTrailers(), Metadata::new));
    }
  }

  private final class Methods extends HandlerRegistry {
    @Override
    public ServerMethodDefinition<?, ?> lookupMethod(String name, @Nullable String authority) {
      MethodDescriptor<byte[], byte[]> method =
          MethodDescriptor.newBuilder(BYTES, BYTES)
              .setType(MethodDescriptor.MethodType.BIDI_STREAMING)
              .setFullMethodName(name)
              .build();
      return ServerMethodDefinition.create(
          method,
          (call, headers) -> {
            call.request(Integer.MAX_VALUE);
            call.sendHeaders(new Metadata());
            return new ServerCall.Listener<byte[]>() {
              @Override
              public void onMessage(byte[] body) {
                serve(call, new Attempt(method, headers, body));
              }
            };
          });
    }
  }

  @Override
  public void close() {
    server.shutdownNow();
    node.shutdownNow();
  }
}
